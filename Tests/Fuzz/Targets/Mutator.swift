import TestSupport

/// Generates mutated inputs from a corpus.
///
/// The same seed and input number always produce the same input.
package struct Mutator: Sendable {
  private static let maxBytes = 1 << 16

  private let corpus: [[UInt8]]
  private let dictionary: [[UInt8]]
  private let seed: UInt64

  package init(corpus: [[UInt8]], dictionary: [String], seed: UInt64) {
    self.corpus = corpus.isEmpty ? [[]] : corpus
    self.dictionary = dictionary.map { Array($0.utf8) }
    self.seed = seed
  }

  package func input(_ number: Int) -> [UInt8] {
    var generator = SeededGenerator(
      seed: seed ^ UInt64(truncatingIfNeeded: number) &* 0x2545_f491_4f6c_dd1d)
    var input = corpus[Int.random(in: corpus.indices, using: &generator)]
    for _ in 0..<(1 << Int.random(in: 0...4, using: &generator)) { mutate(&input, &generator) }
    return Array(input.prefix(Self.maxBytes))
  }

  private func mutate(_ input: inout [UInt8], _ generator: inout SeededGenerator) {
    let index = Int.random(in: 0...input.count, using: &generator)
    let range = randomRange(of: input, &generator)
    switch Int.random(in: 0..<11, using: &generator) {
    case 0 where index < input.count:
      input[index] ^= 1 << UInt8.random(in: 0..<8, using: &generator)
    case 1 where index < input.count:
      input[index] =
        [0, 9, 10, 13, 32, 34, 39, 127, 128, 255].randomElement(using: &generator) ?? 0
    case 2: input.insert(UInt8.random(in: 0...255, using: &generator), at: index)
    case 3: input.removeSubrange(range)
    case 4: input.insert(contentsOf: input[range], at: index)
    case 5: input.removeSubrange(index...)
    case 6: insert(dictionary.randomElement(using: &generator) ?? [], into: &input, at: index)
    case 7:
      // Long repetitions expose superlinear run time and excessive recursion.
      let word = dictionary.randomElement(using: &generator) ?? [0x20]
      let count = 1 << Int.random(in: 1...10, using: &generator)
      insert([[UInt8]](repeating: word, count: count).flatMap { $0 }, into: &input, at: index)
    case 8:
      let other = corpus.randomElement(using: &generator) ?? []
      insert(Array(other[randomRange(of: other, &generator)]), into: &input, at: index)
    case 9: swapLines(&input, &generator)
    default: input.replaceSubrange(range, with: input[range].reversed())
    }
  }

  private func insert(_ bytes: [UInt8], into input: inout [UInt8], at index: Int) {
    guard input.count + bytes.count <= Self.maxBytes else { return }
    input.insert(contentsOf: bytes, at: index)
  }

  private func randomRange(of input: [UInt8], _ generator: inout SeededGenerator) -> Range<Int> {
    let start = Int.random(in: 0...input.count, using: &generator)
    let maxLength = min(input.count - start, 1 << Int.random(in: 0...8, using: &generator))
    return start..<start + Int.random(in: 0...maxLength, using: &generator)
  }

  private func swapLines(_ input: inout [UInt8], _ generator: inout SeededGenerator) {
    var lines = input.split(separator: 0x0a, omittingEmptySubsequences: false)
    lines.swapAt(
      Int.random(in: lines.indices, using: &generator),
      Int.random(in: lines.indices, using: &generator))
    input = Array(lines.joined(separator: [0x0a]))
  }
}
