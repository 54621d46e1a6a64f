# Runs the join script of an elastic instance. The script contains the join token, so it is not in the user data.

region=${region?}
# The name of the secret with the script.
secret=${secret?}

# Debian's EC2 images have the aws CLI (debian-cloud-images, config_space/bookworm/package_config/EC2).
command -v aws >/dev/null || { apt-get update && apt-get install -y awscli; }
umask 077
until aws secretsmanager get-secret-value --region "$region" --secret-id "$secret" \
  --query SecretString --output text >/run/helix-join; do sleep 5; done
umask 022
trap 'rm -f /run/helix-join' EXIT
sh /run/helix-join
