internal import HelixModel

/// Size limits that stop the exponential expansion of a template.
///
/// The limits are far above the size of real files.
enum TemplateLimit {
  private static let maxBytes = 16 << 20
  private static let maxElements = 1_000_000

  /// Returns a part's size in bytes, or an estimate for a secret, which each encoding makes longer.
  static func size(of part: TemplateText.Part) -> Int {
    if case .literal(let text) = part { return text.utf8.count }
    guard case .secret(let name) = part else { return 64 }
    return 64 << min(30, name.rawValue.utf8.count { $0 == UInt8(ascii: "|") })
  }

  static func check(size: Int) throws(TemplateError) {
    guard size > maxBytes else { return }
    throw TemplateError(
      "the rendered template is too long",
      reason: "it would exceed \(maxBytes >> 20) MiB",
      remedy: "check for a variable that is expanded repeatedly, or copy a pre-rendered file")
  }

  static func check(_ value: Value) throws(TemplateError) {
    var left = (bytes: maxBytes, elements: maxElements)
    guard !deductFromBudget(value, &left) else { return }
    throw TemplateError(
      "the rendered template is too large",
      reason: "it would exceed \(maxElements) elements or \(maxBytes >> 20) MiB of text",
      remedy: "check for a variable that is expanded repeatedly")
  }

  /// Subtracts a value's size from the remaining budget; returns false as soon as the budget is exhausted.
  private static func deductFromBudget(_ value: Value, _ left: inout (bytes: Int, elements: Int))
    -> Bool
  {
    left.elements -= 1
    guard left.elements >= 0, left.bytes >= 0 else { return false }
    switch value {
    case .text(let text): left.bytes -= text.utf8.count
    case .sensitive(let text): for part in text.parts { left.bytes -= size(of: part) }
    case .list(let nodes):
      for node in nodes where !deductFromBudget(node.value, &left) { return false }
    case .mapping(let mapping):
      for entry in mapping.entries where !deductFromBudget(entry.value.value, &left) {
        return false
      }
    default: break
    }
    return left.bytes >= 0
  }
}
