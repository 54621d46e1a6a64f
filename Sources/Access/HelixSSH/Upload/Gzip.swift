/// Compresses bytes with gzip.
package func gzipped(_ bytes: [UInt8]) -> [UInt8] { Compression.gzip(bytes, level: 6) }
