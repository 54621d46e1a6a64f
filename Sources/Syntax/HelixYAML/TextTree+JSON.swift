import HelixModel

extension TextTree {
  /// Parses one JSON document, and returns its tree and the text padded with zeros.
  package static func parseJSON(_ bytes: [UInt8]) throws(ParseError) -> (
    tree: TextTree, padded: [UInt8]
  ) {
    guard UTF8.isValid(bytes) else {
      throw ParseError("the file is not valid UTF-8", at: 0)
    }
    guard bytes.byteOrderMarkLength == 0 else {
      throw ParseError("the file starts with a byte-order mark; save it as UTF-8 without it", at: 0)
    }
    var parser = JSONParser(bytes)
    var tree = TextTree(documents: [Document(root: 0, start: 0, end: bytes.count)])
    var open: [Int] = []
    let limit = TextLimit.memory(for: bytes.count)
    repeat {
      guard tree.memory <= limit else {
        throw ParseError(TextLimit.tooManyValuesMessage, at: parser.position)
      }
      let token: JSONParser.Token
      do {
        token = try parser.next()
      } catch {
        throw ParseError(error.problem.rawValue, at: error.offset)
      }
      switch token.kind {
      case .mapStart, .listStart:
        guard open.count < TextLimit.maxDepth else {
          throw ParseError(TextLimit.tooDeepMessage, at: token.range.lowerBound)
        }
        open.append(tree.nodes.count)
        tree.append(token.kind == .mapStart ? .map : .list, .flow, token.range)
      case .end:
        let container = open.removeLast()
        tree.nodes[container].end = token.range.upperBound
        tree.nodes[container].next = tree.nodes.count
      case .string: tree.append(.scalar, .double, token.range)
      case .number, .true, .false, .null: tree.append(.scalar, .plain, token.range)
      }
    } while !open.isEmpty
    guard !parser.hasMoreInput() else {
      throw ParseError("unexpected content after the end of the document", at: parser.position)
    }
    return (tree, parser.text)
  }

  private mutating func append(_ kind: TextNode.Kind, _ style: TextNode.Style, _ range: Range<Int>)
  {
    nodes.append(
      TextNode(
        kind: kind, style: style, isInFlow: true, start: range.lowerBound, end: range.upperBound,
        next: nodes.count + 1, column: 0, parentIndent: 0))
  }
}
