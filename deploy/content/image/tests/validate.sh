. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

for rendering; do
    check_cloud_config "$rendering/user-data"
    is_new "$rendering/network-config" || continue
    as_json <"$rendering/network-config" | jq '{network: (.network // . // {version: 2})}' >netplan
    check_netplan netplan
done
echo '`cloud-init schema`, `netplan`'
