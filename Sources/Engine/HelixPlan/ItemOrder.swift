import HelixModel

/// Sorts the resources of a task or role so that dependencies come first, otherwise keeping the declaration order.
struct ItemOrder {
  private(set) var order: [Int] = []
  private let comparisons: [ResourceComparison]
  private var indices: [ResourceAddress: Int] = [:]
  private var isVisited: [Bool]

  init(of item: [ResourceComparison]) {
    self.comparisons = item
    isVisited = item.map { _ in false }
    guard item.contains(where: { !$0.dependencies(.succeededIfChanged).isEmpty }) else {
      order = Array(item.indices)
      return
    }
    for (index, comparison) in item.enumerated() where indices[comparison.address] == nil {
      indices[comparison.address] = index
    }
    for index in item.indices { visit(index) }
  }

  private mutating func visit(_ index: Int) {
    guard !isVisited[index] else { return }
    isVisited[index] = true
    let comparison = comparisons[index]
    for address in comparison.dependencies(.succeededIfChanged) {
      if let first = indices[address] { visit(first) }
    }
    // Follow `succeeded` and `finished` dependencies only to earlier resources, because they cannot refer to later
    // ones.
    for address in comparison.dependencies(.succeeded) + comparison.dependencies(.finished) {
      if let first = indices[address], first < index { visit(first) }
    }
    order.append(index)
  }
}
