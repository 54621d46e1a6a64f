# Prints the tests or suites of the input that belong to a long group.
# usage: awk -v group=GROUP -f select-group.awk long-groups.txt -

NR == FNR {
  if (/^#/) next
  if (NF == 2) group_of[$2] = $1
  for (field = 3; field <= NF; field++) group_of[$2, $field] = $1
  next
}

# An ID is MODULE.SUITE/TEST, or LabTests.EndToEndTests/SUITE/TEST.
{
  split($0, name, "[./]")
  suite = name[1] SUBSEP name[name[1] == "LabTests" ? 3 : 2]
  if (group_of[(suite in group_of) ? suite : name[1]] == group) print
}
