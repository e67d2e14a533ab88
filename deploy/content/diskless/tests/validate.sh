. "${BASH_SOURCE[0]%/*}/../../common/tests/checkers.sh"

for rendering; do check_cloud_config "$rendering/user-data"; done
echo '`cloud-init schema`'
