# Prints each test or suite of the input after its position in a list of order.txt. Unlisted ones share the last one.
# usage: awk -v list=LIST -f rank.awk order.txt -

NR == FNR {
  if ($1 != list) next
  if (NF == 2) rank[$2] = ++count
  for (field = 3; field <= NF; field++) rank[$2, $field] = ++count
  next
}

# An ID is MODULE.SUITE/TEST, or LabTests.EndToEndTests/SUITE/TEST.
{
  split($0, name, "[./]")
  module = name[1]
  field = module == "LabTests" ? 3 : 2
  suite = module SUBSEP name[field]
  test = suite "/" name[field + 1]
  if (test in rank) print rank[test], $0
  else if (suite in rank) print rank[suite], $0
  else if (module in rank) print rank[module], $0
  else print count + 1, $0
}
