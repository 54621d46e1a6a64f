package import Foundation

/// The example project as released in 5d12ef04; users have copies of it, so it must never be edited.
package let releasedExample: URL = repository.appending(path: "Tests/Released/0.1-5d12ef04/example")

/// The script that copies an example project and fills in the settings for a lab.
package let exampleScript: String = repository.appending(path: "Tests/Lab/example").path
