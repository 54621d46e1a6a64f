# Prints `pool NAME VERSION` for each pool of helix-autoscaler, with the k3s version that its user data downloads.

directory=${directory?}

for file in "$directory"/*.user-data; do
  pool=${file##*/}
  pool=${pool%.user-data}
  # A removed pool leaves its file behind.
  grep -qsF "\"pool\": \"$pool\"" "$directory/pools.json" || continue
  # The join script follows the user's own script.
  echo "pool $pool $(sed -n 's|.*/\(v1[.][^/]*\)%2B\(k3s[0-9]*\)/k3s.*|\1+\2|p' "$file" | tail -n 1)"
done
