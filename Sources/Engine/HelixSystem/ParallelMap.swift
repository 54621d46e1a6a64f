import Dispatch
private import Synchronization

extension Array where Element: Sendable {
  /// Transforms the elements on all cores, and returns the results in the order of the elements.
  package func mapInParallel<Output: Sendable>(_ transform: @Sendable (Element) -> Output)
    -> [Output]
  {
    let outputs = Mutex<[Output?]>(.init(repeating: nil, count: count))
    DispatchQueue.concurrentPerform(iterations: count) { (index: Int) in
      let output: Output = transform(self[index])
      outputs.withLock { $0[index] = .some(output) }
    }
    return outputs.withLock { $0.compactMap(\.self) }
  }
}
