package import HelixModel

/// Which objects something is for, by their labels.
package struct LabelSelector {
  package struct Expression {
    package let key: String
    /// Kubernetes' word: `In`, `NotIn`, `Exists` or `DoesNotExist`.
    package let sort: String
    let values: [String]
  }

  package let expressions: [Expression]

  /// Reads `matchLabels` and `matchExpressions`.
  package init(_ selector: Mapping?) {
    let labels = (selector?["matchLabels"]?.mapping?.entries ?? []).map {
      Expression(key: $0.key, sort: "In", values: [$0.value.scalarText ?? ""])
    }
    let others = (selector?["matchExpressions"]?.list ?? []).compactMap { node -> Expression? in
      guard let fields = node.mapping, let key = fields["key"]?.text else { return nil }
      return Expression(
        key: key, sort: fields["operator"]?.text ?? "In",
        values: (fields["values"]?.list ?? []).compactMap(\.scalarText))
    }
    expressions = labels + others
  }

  /// Reads kubectl's words, `app=web,tier!=db,!static`; nil where the text is none of the simple forms.
  package init?(kubectl text: String) {
    expressions = text.split(separator: ",").map { part -> Expression in
      let word = String(part.filter { $0 != " " })
      if let mark = word.firstRange(of: "!=") ?? word.firstRange(of: "==")
        ?? word.firstRange(of: "=")
      {
        return Expression(
          key: String(word[..<mark.lowerBound]), sort: word[mark] == "!=" ? "NotIn" : "In",
          values: [String(word[mark.upperBound...])])
      }
      return word.hasPrefix("!")
        ? Expression(key: String(word.dropFirst()), sort: "DoesNotExist", values: [])
        : Expression(key: word, sort: "Exists", values: [])
    }
    guard !expressions.isEmpty,
      expressions.allSatisfy({ !$0.key.isEmpty && !$0.key.contains("(") })
    else { return nil }
  }

  /// Without any expression it selects everything.
  package func selects(_ labels: [String: String]) -> Bool {
    expressions.allSatisfy { expression in
      let value = labels[expression.key]
      return switch expression.sort {
      case "In": value.map(expression.values.contains) ?? false
      case "NotIn": value.map { !expression.values.contains($0) } ?? true
      case "Exists": value != nil
      case "DoesNotExist": value == nil
      // What cannot be judged may well be selected.
      default: true
      }
    }
  }

  package var draft: ManifestValue {
    let expressions = expressions.map { expression -> ManifestValue in
      [
        "key": .text(expression.key), "operator": .text(expression.sort),
        "values": expression.values.isEmpty
          ? .absent : .list(expression.values.map(ManifestValue.text)),
      ]
    }
    return ["matchExpressions": .list(expressions)]
  }
}
