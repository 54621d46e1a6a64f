import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Manifest files")
struct ManifestFilesTests {
  private func manifests() throws -> ManifestsSpec {
    let folder = try #require(FixtureFolder.all("good").first { $0.name == "manifests" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    return try #require(inventory.cluster?.manifests)
  }

  @Test("keeps objects in file order and assigns default namespaces")
  func order() throws {
    let manifests = try manifests()
    let summaries = manifests.objects.map { "\($0.kind) \($0.namespace ?? "-") \($0.name)" }
    #expect(
      summaries == [
        "CustomResourceDefinition - tills.example.org",
        "CustomResourceDefinition - shops.example.org", "ConfigMap default web",
        "Namespace - shop", "Till default front", "Shop - big", "Any - any", "Deployment shop web",
      ])
    // The API server also drops the namespace of a cluster-scoped object.
    let shop = manifests.objects.first { $0.kind == "Shop" }
    #expect(shop?.body["metadata"]?.mapping?.keys == ["name"])
    #expect(!manifests.prune)
  }

  @Test("reads the upgrade controller's manifests separately from the manifests section")
  func controller() throws {
    let folder = try #require(
      FixtureFolder.all("good").first { $0.name == "upgrade-controller" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let controller = try #require(inventory.cluster?.upgrade?.controller)
    #expect(controller.objects?.map(\.kind) == ["Namespace", "Deployment"])
    #expect(
      controller.objects?.last?.location.description == "inventory/controller/a.yaml:7:19")
    #expect(inventory.cluster?.manifests == nil)
  }

  @Test("keeps manifest strings verbatim and records each object's source location")
  func text() throws {
    let web = try #require(try manifests().objects.first { $0.name == "web" })
    #expect(web.body["data"]?.mapping?["text"]?.text == "{{ not.a.template }}")
    #expect(web.body["data"]?.mapping?["mode"]?.text == "0644")
    #expect(web.location.description == "inventory/manifests/20-web.yaml:5:19")
  }
}
