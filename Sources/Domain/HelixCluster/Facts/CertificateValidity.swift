private import CLibCrypto
import Glibc
import HelixModel

/// The period in which an X.509 certificate is valid, in seconds since 1970.
package struct CertificateValidity {
  package let start: Int
  package let end: Int

  /// Returns nil if the certificate is malformed.
  init?(der: [UInt8]) {
    let certificate: OpaquePointer? = der.withUnsafeBufferPointer { bytes in
      var position: UnsafePointer<UInt8>? = bytes.baseAddress
      return bytes.isEmpty ? nil : d2i_X509(nil, &position, bytes.count)
    }
    defer {
      X509_free(certificate)
      ERR_clear_error()
    }
    var (first, last): (tm, tm) = (tm(), tm())
    guard let certificate, ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &first) == 1,
      ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &last) == 1
    else { return nil }
    (start, end) = (timegm(&first), timegm(&last))
  }

  /// Reads the first certificate of a PEM file.
  package init?(pem: String) {
    let body: String = plainLines(pem).dropFirst().prefix { !$0.hasPrefix("-") }.joined()
    self.init(der: Base64.decode(body) ?? [])
  }
}
