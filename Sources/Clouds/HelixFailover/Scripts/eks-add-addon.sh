# Adds an add-on to an EKS cluster unless it has it. Prints the aws CLI's output.

cluster=${cluster?}
addon=${addon?}

. aws-cli.sh # from the caller
found=$(helix_aws eks describe-addon --cluster-name "$cluster" --addon-name "$addon") && exit
case $found in
*ResourceNotFoundException*) aws eks create-addon --cluster-name "$cluster" --addon-name "$addon" ;;
*) helix_report "$found"; exit 1 ;;
esac
