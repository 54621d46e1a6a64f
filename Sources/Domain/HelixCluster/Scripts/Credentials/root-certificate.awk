# Reads certificates in DER, a line of hexadecimal digits for each, and prints the number of the root.
function byte(at) { return index(digits, substr($0, at, 1)) * 16 + index(digits, substr($0, at + 1, 1)) - 17 }
# Sets `from` and `to` to the bounds of the content of the DER value at an offset.
function enter(at,  size, count) {
  size = byte(at + 2); from = at + 4
  if (size > 127) {
    count = size - 128
    for (size = 0; count > 0; count--) { size = size * 256 + byte(from); from += 2 }
  }
  to = from + 2 * size
}
BEGIN { digits = "0123456789abcdef" }
{
  enter(1); enter(from)
  if (substr($0, from, 2) == "a0") { enter(from); from = to }  # version
  enter(from); enter(to)  # serial number, algorithm
  start = to; enter(start); issuer[NR] = substr($0, start, to - start)
  enter(to)  # validity
  start = to; enter(start); subject[NR] = substr($0, start, to - start)
}
END {
  name = issuer[1]
  for (steps = 1; steps < NR; steps++) {
    above = ""
    for (one = 2; one <= NR; one++) if (subject[one] == name) {
      if (issuer[one] == name) { print one; exit }
      above = issuer[one]
    }
    name = above
  }
}
