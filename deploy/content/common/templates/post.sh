{#- For bash. It sends $keys with $token. -#}
# post URL: prints the HTTP status. A minimal OS has neither curl nor wget.
post() {
    if type curl >/dev/null 2>&1; then
        # Each user can read the arguments of a process.
        echo "header = \"Authorization: Bearer $token\"" |
            curl -gs --config - --noproxy '*' -m 10 -o /dev/null -w '%{http_code}' --data-raw "$keys" "$1"
        return
    fi
    local rest=${1#http://} host
    host=${rest%%/*}
    printf 'POST /%s HTTP/1.0\r\nAuthorization: Bearer %s\r\nContent-Length: %s\r\n\r\n%s' "${rest#*/}" "$token" "$(printf %s "$keys" | wc -c)" "$keys" |
        timeout 10 bash -c "exec 3<>/dev/tcp/$(echo "${host%:*}" | tr -d '[]')/${host##*:} && cat >&3 && head -n 1 <&3" | cut -d ' ' -f 2
}
