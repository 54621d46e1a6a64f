import HelixModel

/// The order of an item's resources: as declared, except that each follows its dependencies.
struct ItemOrder {
  private(set) var order: [Int] = []
  private let item: [ResourceComparison]
  private var places: [ResourceAddress: Int] = [:]
  private var isPlaced: [Bool]

  init(of item: [ResourceComparison]) {
    self.item = item
    isPlaced = item.map { _ in false }
    guard item.contains(where: { !$0.dependencies(.succeededIfChanged).isEmpty }) else {
      order = Array(item.indices)
      return
    }
    for (place, comparison) in item.enumerated() where places[comparison.address] == nil {
      places[comparison.address] = place
    }
    for place in item.indices { put(place) }
  }

  private mutating func put(_ place: Int) {
    guard !isPlaced[place] else { return }
    isPlaced[place] = true
    let comparison = item[place]
    for address in comparison.dependencies(.succeededIfChanged) {
      if let first = places[address] { put(first) }
    }
    // These targets must be declared earlier.
    for address in comparison.dependencies(.succeeded) + comparison.dependencies(.finished) {
      if let first = places[address], first < place { put(first) }
    }
    order.append(place)
  }
}
