import HelixModel

/// The shell code that the engine's scripts share; each file documents its functions.
extension ScriptLibrary {
  static let shellEnvironment = ScriptLibrary(
    "shell-environment.sh", PackageResources.shell_environment_sh)
}
