# Completion of vipctl for fish: commands, options, and the names of nodes and VIPs; files where there are none of these.
function __vipctl_offers
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l offers ($words[1] complete -o wide -- $words[2..-1] "$typed" 2>/dev/null)
    if not set -q offers[1]
        set -l option (string match -r -- '^--[^=]+=' "$typed")
        set offers $option(__fish_complete_path (string replace -r -- '^--[^=]+=' '' "$typed"))
        set -q option[1]; or set offers (__fish_complete_path "$typed")
    end
    printf '%s\n' $offers
end
complete -c vipctl -f -a '(__vipctl_offers)'
