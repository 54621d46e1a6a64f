import Foundation
import TestSupport

/// The fixture directory that the tests of all features share.
let featureFixtures = repository.appending(path: "Tests/FeatureTests/Fixtures")
