import Foundation

/// The script that copies an example project and fills in the settings for a lab.
package let exampleScript: String = repository.appending(path: "Tests/Lab/example").path
