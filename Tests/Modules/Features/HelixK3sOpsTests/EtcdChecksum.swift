/// Returns a command that pads a file to whole sectors and appends its SHA-256, as etcd does with a snapshot.
func appendEtcdChecksum(to path: String) -> String {
  "python3 -c 'import hashlib, sys; data = open(sys.argv[1], \"rb\").read(); data += bytes(-len(data) % 512);"
    + " open(sys.argv[1], \"wb\").write(data + hashlib.sha256(data).digest())' \(path)"
}
