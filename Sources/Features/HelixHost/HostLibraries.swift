import HelixModel
import HelixPlan

/// The shell libraries shared by host resources.
///
/// The functions are documented in the script files.
extension ScriptLibrary {
  static let fileAttributes = ScriptLibrary(
    "file-attributes.sh", PackageResources.file_attributes_sh)
  static let rewriteFile = ScriptLibrary(
    "rewrite-file.sh", PackageResources.rewrite_file_sh, using: [.selinuxLabel])
  static let swapUnits = ScriptLibrary("swap-units.sh", PackageResources.swap_units_sh)
}
