package import HelixModel

/// A Kubernetes label selector.
package struct LabelSelector {
  package struct Expression {
    package let key: String
    /// The operator: `In`, `NotIn`, `Exists` or `DoesNotExist`.
    package let operatorName: String
    let values: [String]
  }

  package let expressions: [Expression]

  /// Reads `matchLabels` and `matchExpressions`.
  package init(_ selector: Mapping?) {
    let labels = (selector?["matchLabels"]?.mapping?.entries ?? []).map {
      Expression(key: $0.key, operatorName: "In", values: [$0.value.scalarText ?? ""])
    }
    let others = (selector?["matchExpressions"]?.list ?? []).compactMap { node -> Expression? in
      guard let fields = node.mapping, let key = fields["key"]?.text else { return nil }
      return Expression(
        key: key, operatorName: fields["operator"]?.text ?? "In",
        values: (fields["values"]?.list ?? []).compactMap(\.scalarText))
    }
    expressions = labels + others
  }

  /// Parses a simple kubectl selector such as `app=web,tier!=db,!static`, and returns nil for any other syntax.
  package init?(kubectl text: String) {
    expressions = text.split(separator: ",").map { part -> Expression in
      let word = String(part.filter { $0 != " " })
      if let mark = word.firstRange(of: "!=") ?? word.firstRange(of: "==")
        ?? word.firstRange(of: "=")
      {
        return Expression(
          key: String(word[..<mark.lowerBound]), operatorName: word[mark] == "!=" ? "NotIn" : "In",
          values: [String(word[mark.upperBound...])])
      }
      return word.hasPrefix("!")
        ? Expression(key: String(word.dropFirst()), operatorName: "DoesNotExist", values: [])
        : Expression(key: word, operatorName: "Exists", values: [])
    }
    guard !expressions.isEmpty,
      expressions.allSatisfy({ !$0.key.isEmpty && !$0.key.contains("(") })
    else { return nil }
  }

  /// Returns whether labels match; a selector without expressions matches everything.
  package func selects(_ labels: [String: String]) -> Bool {
    expressions.allSatisfy { expression in
      let value = labels[expression.key]
      return switch expression.operatorName {
      case "In": value.map(expression.values.contains) ?? false
      case "NotIn": value.map { !expression.values.contains($0) } ?? true
      case "Exists": value != nil
      case "DoesNotExist": value == nil
      // An unknown operator is assumed to match.
      default: true
      }
    }
  }

  package var manifestValue: ManifestValue {
    let expressions = expressions.map { expression -> ManifestValue in
      [
        "key": .text(expression.key), "operator": .text(expression.operatorName),
        "values": expression.values.isEmpty
          ? .absent : .list(expression.values.map(ManifestValue.text)),
      ]
    }
    return ["matchExpressions": .list(expressions)]
  }
}
