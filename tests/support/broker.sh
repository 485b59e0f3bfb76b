#!/usr/bin/env bash
# A private RabbitMQ node for tests: all its files are in one folder, and it listens on loopback
# only, by default. It is independent of a system broker, and works as root and as any other user.
set -euo pipefail

usage() {
    cat <<'END'
usage: broker.sh COMMAND DIR [ARGS...]

  start DIR [PEER]   boot a fresh node in DIR (a node left there by an aborted run is stopped and
                     its data removed); with PEER, the folder of a running node, join its cluster
  stop DIR           orderly stop; data and log stay in DIR; nothing running is fine too
  restart DIR        orderly stop, then boot with the same data and ports
  sync DIR           have the node write down what was declared: a SIGKILL forgets what is younger
                     than some seconds
  kill DIR           sync, then SIGKILL the node; a suspended one (SIGSTOP) is killed as it is
  resume DIR         boot again after kill or stop, with the same data and ports
  ctl DIR ARGS...    rabbitmqctl against this node
  url DIR            print amqp://guest:guest@127.0.0.1:PORT/
  tls-url DIR        the same with TLS, and with whom to trust (after TASKWIRE_BROKER_TLS)
  api-url DIR        print the URL of the management API (after TASKWIRE_BROKER_API)
  free-port          print a loopback port nobody listens on

environment:
  TASKWIRE_BROKER_ADDRESS  for a node in a network namespace of its own: start takes this IPv4
                           address instead of loopback; run every command in that namespace
  TASKWIRE_BROKER_API      if not empty, start enables the management plugin
  TASKWIRE_BROKER_CONF     lines appended to rabbitmq.conf by start; restart and resume rewrite
                           the file when it is set
  TASKWIRE_BROKER_PLUGINS  plugins to enable, separated by commas; restart and resume enable others
                           when it is set
  TASKWIRE_BROKER_ROOT     folder of rabbitmq_root.sh or conda_package.sh: start takes the
                           RabbitMQ that is in there
  TASKWIRE_BROKER_TLS      folder of certificates.sh: start opens a port with TLS, too; it takes
                           client certificates and the login mechanism EXTERNAL
  TASKWIRE_BROKER_TIMEOUT  seconds to wait for boot and stop, default 240
  TASKWIRE_RABBITMQ_BIN    folder of the server's own scripts, default /usr/lib/rabbitmq/bin
END
}

# Debian's /usr/sbin wrappers insist on the user rabbitmq and its folders; the scripts below do not.
bin=${TASKWIRE_RABBITMQ_BIN:-/usr/lib/rabbitmq/bin}
timeout_s=${TASKWIRE_BROKER_TIMEOUT:-240}
dir='' root='' node='' amqp_port='' tls_port='' tls_dir='' dist_port='' epmd_port='' peer=''
api_port='' address=127.0.0.1

fail() {
    echo "broker.sh: $*" >&2
    exit 1
}

# Outgoing connections never take ports below the kernel's ephemeral range, so a node gets its own
# port back after kill and resume.
free_port() {
    local low high=32767 port
    read -r low _ </proc/sys/net/ipv4/ip_local_port_range 2>/dev/null || low=32768
    ((low > high)) || high=$((low - 1))
    ((high >= 12000)) || high=32767
    while :; do
        port=$((10000 + (RANDOM * 32768 + RANDOM) % (high - 10000)))
        (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || break
    done
    echo "$port"
}

load() {
    [[ -f $dir/broker.env ]] || fail "no broker was started in $dir"
    # shellcheck source=/dev/null
    . "$dir/broker.env"
}

# A pid file outlives a reboot, so the process must also carry our mark in its command line.
alive() { # alive NAME MARK
    local pid
    [[ -s $dir/$1.pid ]] && pid=$(<"$dir/$1.pid") || return 1
    { tr '\0' ' ' <"/proc/$pid/cmdline"; } 2>/dev/null | grep -q -- "$2 "
}

node_alive() { alive node "-taskwire_node $node"; }
epmd_alive() { alive epmd "-port $epmd_port"; }
is_on_loopback() { [[ $address == 127.0.0.1 ]]; }
shares_epmd() { [[ $peer ]] && is_on_loopback; }

# A dead process is a zombie until init collects it; one that is about to exec has no command line
# yet.
is_dead() { # is_dead PID
    local stat
    { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 0 # a failed $(<FILE) would end the script
    [[ ${stat##*) } == [ZX]* ]]
}

await_false() { # await_false PREDICATE
    local deadline=$((SECONDS + timeout_s))
    while "$1"; do
        ((SECONDS < deadline)) || return 1
        sleep 0.05
    done
}

# RabbitMQ 4.3 refuses a queue that is neither durable nor exclusive, but Debian's build is patched
# to accept it. Prints the Erlang arguments that restore RabbitMQ's own default.
upstream_defaults() {
    local folders=("$root"/usr/lib/rabbitmq/lib/rabbitmq_server-*)
    if [[ -d ${folders[0]} ]] && dpkg --compare-versions "${folders[0]##*-}" ge 4.3; then
        echo '-rabbit permit_deprecated_features #{transient_nonexcl_queues=>false}'
    fi
}

# The caller's Erlang and RabbitMQ settings must not affect the node, nor the reverse.
node_env() {
    unset NOTIFY_SOCKET ERL_LIBS ERL_FLAGS ERL_AFLAGS ERL_ZFLAGS "${!RABBITMQ_@}"
    export HOME=$dir LC_ALL=C.UTF-8 ERL_INETRC=$dir/inetrc ERL_CRASH_DUMP=$dir/erl_crash.dump
    export ERL_EPMD_PORT=$epmd_port ERL_EPMD_ADDRESS=$address
    is_on_loopback || export RABBITMQ_USE_LONGNAME=true
    export RABBITMQ_NODENAME=$node RABBITMQ_DIST_PORT=$dist_port
    export RABBITMQ_CONF_ENV_FILE=$dir/rabbitmq-env.conf
    export RABBITMQ_CONFIG_FILE=$dir/rabbitmq RABBITMQ_ADVANCED_CONFIG_FILE=$dir/advanced.config
    export RABBITMQ_ENABLED_PLUGINS_FILE=$dir/enabled_plugins
    export RABBITMQ_MNESIA_BASE=$dir/data RABBITMQ_LOG_BASE=$dir
    export RABBITMQ_PID_FILE=$dir/rabbitmq.pid
    # Port 0: rabbitmqctl listens on any free port instead of fighting for eleven fixed ones.
    export RABBITMQ_CTL_DIST_PORT_MIN=0 RABBITMQ_CTL_DIST_PORT_MAX=0
    # Without spinning schedulers a call of rabbitmqctl takes a quarter less CPU.
    export RABBITMQ_CTL_ERL_ARGS="-kernel inet_dist_use_interface {${address//./,}} \
        +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none"
    # RabbitMQ's own log handler drops lines in a burst, and has no setting against that. So it writes
    # to a file that no test reads, and node.log comes from a handler without limits.
    local handler='{handler,lossless,logger_std_h,#{level=>info,formatter=>{rabbit_logger_text_fmt,#{}},'
    handler+='config=>#{burst_limit_enable=>false,drop_mode_qlen=>1000000000,flush_qlen=>1000000000}}}'
    # Two schedulers keep the memory small. If a setting is given twice, the first value applies.
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-kernel inet_dist_use_interface {${address//./,}} \
        -kernel logger [$handler] +S 2:2 -start_epmd false ${TASKWIRE_BROKER_ERL_ARGS:-} $(upstream_defaults)"
    export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS
}

is_conda() { [[ $root && -d $root/conda-meta ]]; }

# Where the server's scripts are, seen from outside its root.
scripts_folder() {
    if is_conda; then echo "$root/lib/rabbitmq/sbin"; else echo "$root$bin"; fi
}

# A prefix for the server's programs: empty, or a command that runs them in a conda environment or
# in a root of their own. Private mounts show our folders there under the same names.
runner=()
find_runner() {
    [[ $root ]] || return 0
    if is_conda; then
        bin=$(scripts_folder) runner=(env "PATH=$root/bin:$PATH")
        return
    fi
    mkdir -p "$root$dir" "$root$tls_dir"
    # shellcheck disable=SC2016 # it is expanded in there
    runner=(unshare -m bash -euc '
        root=$1 dir=$2 tls_dir=$3
        mount -t proc proc "$root/proc"
        mount --rbind /dev "$root/dev"
        mount --bind "$dir" "$root$dir"
        [[ ! $tls_dir ]] || mount --bind "$tls_dir" "$root$tls_dir"
        exec chroot "$root" "${@:4}"' broker.sh "$root" "$dir" "$tls_dir")
}

# The user of EXTERNAL is the certificate's common name.
tls_conf() {
    cat <<END
listeners.ssl.loopback = 127.0.0.1:$tls_port
ssl_options.cacertfile = $tls_dir/ca.pem
ssl_options.certfile = $tls_dir/server.pem
ssl_options.keyfile = $tls_dir/server.key
ssl_options.versions.1 = tlsv1.3
ssl_options.versions.2 = tlsv1.2
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = false
ssl_cert_login_from = common_name
auth_mechanisms.1 = PLAIN
auth_mechanisms.2 = AMQPLAIN
auth_mechanisms.3 = EXTERNAL
END
}

write_conf() {
    {
        echo "listeners.tcp.loopback = $address:$amqp_port"
        is_on_loopback || echo "loopback_users = none"
        # A small disk must not block publishers, and the quorum log must not fill it.
        echo "disk_free_limit.absolute = 1MB"
        echo "raft.wal_max_size_bytes = 67108864"
        # Without a name, each login looks up the host name, and a lost DNS answer stalls all for 5 s.
        echo "cluster_name = taskwire-tests"
        if [[ $peer ]]; then
            echo "cluster_formation.peer_discovery_backend = classic_config"
            echo "cluster_formation.classic_config.nodes.1 = $peer"
            echo "cluster_formation.classic_config.nodes.2 = $node"
        fi
        [[ ! $tls_dir ]] || tls_conf
        [[ ! $api_port ]] || printf 'management.tcp.%s\n' "ip = 127.0.0.1" "port = $api_port"
        printf '%s\n' "${TASKWIRE_BROKER_CONF:-}"
    } >"$dir/rabbitmq.conf"
}

write_plugins() {
    local plugins=${TASKWIRE_BROKER_PLUGINS:-}
    [[ ! $tls_dir ]] || plugins+=${plugins:+,}rabbitmq_auth_mechanism_ssl
    [[ ! $api_port ]] || plugins+=${plugins:+,}rabbitmq_management
    echo "[$plugins]." >"$dir/enabled_plugins"
}

write_files() { # write_files [PEER]
    local cookie
    mkdir -p "$dir/data"
    cookie=$(od -An -N20 -tx1 /dev/urandom | tr -d ' \n')
    if [[ ${1:-} ]]; then
        # Members of a cluster share the cookie of the first, and on loopback its port mapper.
        peer=$(sed -n 's/^node=//p' "$1/broker.env")
        epmd_port=$(sed -n 's/^epmd_port=//p' "$1/broker.env")
        cookie=$(<"$1/.erlang.cookie")
    else
        epmd_port=$(free_port)
    fi
    amqp_port=$(free_port) dist_port=$(free_port) tls_port='' tls_dir=''
    api_port=${TASKWIRE_BROKER_API:+$(free_port)}
    if [[ ${TASKWIRE_BROKER_TLS:-} ]]; then
        tls_port=$(free_port) tls_dir=$(cd "$TASKWIRE_BROKER_TLS" && pwd)
    fi
    # The port in the name keeps members of a cluster apart; "localhost" needs no DNS (inetrc).
    node=taskwire-$amqp_port@localhost
    is_on_loopback || node=taskwire-$amqp_port@$address
    printf '%s=%s\n' node "$node" amqp_port "$amqp_port" dist_port "$dist_port" \
        epmd_port "$epmd_port" peer "$peer" tls_port "$tls_port" address "$address" >"$dir/broker.env"
    printf '%s=%q\n' tls_dir "$tls_dir" root "$root" api_port "$api_port" >>"$dir/broker.env"
    (umask 077 && echo "$cookie" >"$dir/.erlang.cookie")
    chmod 400 "$dir/.erlang.cookie"
    echo '{host, {127,0,0,1}, ["localhost"]}. {lookup, [file, native]}.' >"$dir/inetrc"
    echo '[].' >"$dir/advanced.config"
    : >"$dir/rabbitmq-env.conf"
    write_plugins
    write_conf
}

# Both daemons get a session of their own, so that only the caller's trap gets Ctrl-C. They must not
# hold the caller's pipes open either: ctest would wait for the end of file.
launch() { # launch NAME COMMAND...
    local name=$1
    shift
    setsid "$@" </dev/null >>"$dir/$name.log" 2>&1 &
    echo $! >"$dir/$name.pid"
    disown
}

boot() {
    local before deadline=$((SECONDS + timeout_s))
    if ! shares_epmd && ! epmd_alive; then
        launch epmd epmd -address "$address" -port "$epmd_port"
        # The process has its final command line only after setsid's exec.
        until epmd_alive; do
            kill -0 "$(<"$dir/epmd.pid")" 2>/dev/null && ((SECONDS < deadline)) || return 1
            sleep 0.01
        done
    fi
    find_runner
    : >>"$dir/node.log" # it must exist before grep counts in it
    before=$(grep -cs 'Server startup complete' "$dir/node.log" || true)
    rm -f "$dir/booted"
    # The variable makes the script exec the node, so that the pid is the node's own; the argument
    # is our mark to recognize the process; Erlang ignores it.
    (node_env && RUNNING_UNDER_SYSTEMD=true launch node \
        "${runner[@]}" "$bin/rabbitmq-server" -taskwire_node "$node")
    until (($(grep -cs 'Server startup complete' "$dir/node.log" || true) > before)); do
        ! is_dead "$(<"$dir/node.pid")" || return 1
        shares_epmd || ! is_dead "$(<"$dir/epmd.pid")" || return 1
        ((SECONDS < deadline)) || return 1
        sleep 0.05
    done
    : >"$dir/booted"
}

boot_failed() {
    tail -n 500 "$dir/node.log" >&2 || true # the crash reports after the cause can fill 100 lines
    halt || true
    halt_epmd || true
    fail "RabbitMQ did not start (it has ${timeout_s} s); its log is $dir/node.log"
}

halt() {
    if node_alive; then
        # RabbitMQ takes TERM as the request for an orderly stop, but loses it while it boots.
        if [[ -e $dir/booted ]]; then
            kill -TERM "$(<"$dir/node.pid")" 2>/dev/null || true
            kill -CONT "$(<"$dir/node.pid")" 2>/dev/null || true # a test may have suspended it
            await_false node_alive || true
        fi
        if node_alive; then
            kill -KILL "$(<"$dir/node.pid")" 2>/dev/null || true
            await_false node_alive
        fi
    fi
    rm -f "$dir/node.pid"
}

epmd_serves_peers() {
    local names
    names=$(epmd -port "$epmd_port" -names 2>/dev/null | grep -v "^name ${node%@*} ") || true
    [[ $names == *'name taskwire-'* ]]
}

# A node that loses its port mapper starts another within a minute, which would occupy the port at
# the next boot. So the first node of a cluster leaves it running, and must be stopped last.
halt_epmd() {
    if ! shares_epmd && epmd_alive; then
        ! epmd_serves_peers || return 0
        kill -TERM "$(<"$dir/epmd.pid")" 2>/dev/null || true
        await_false epmd_alive
    fi
    rm -f "$dir/epmd.pid"
}

start() { # start [PEER]
    local attempt
    if [[ -f $dir/broker.env ]]; then
        load
        halt
        halt_epmd
        find "$dir" -mindepth 1 -delete
    elif [[ -n $(ls -A "$dir") ]]; then
        fail "$dir is not empty and no broker's"
    fi
    address=${TASKWIRE_BROKER_ADDRESS:-127.0.0.1}
    root=${TASKWIRE_BROKER_ROOT:+$(cd "$TASKWIRE_BROKER_ROOT" && pwd)}
    [[ -x $(scripts_folder)/rabbitmq-server ]] ||
        fail "no $(scripts_folder)/rabbitmq-server; install rabbitmq-server"
    # Another program may take a port between our check and the node's bind: then try again.
    for attempt in 1 2 3 4 5; do
        peer=''
        write_files "$@"
        ! boot || return 0
        ! shares_epmd && ! epmd_alive || grep -qsiE 'eaddrinuse|in use' "$dir/node.log" || break
        ((attempt < 5)) || break
        halt
        halt_epmd
        find "$dir" -mindepth 1 -delete
    done
    boot_failed
}

# RabbitMQ keeps declarations in memory for some seconds before it writes them. rabbitmqctl would
# take seconds, too.
sync_node() {
    local call
    # The second names the quorum queues of this node: one that is missing there begins anew, empty.
    for call in 'mnesia sync_log []' 'dets sync [ra_directory_reverse]'; do
        # -R lets the node name the caller. It refuses a fixed name while the last call is closing.
        (node_env && erl_call -R -address "$address:$dist_port" -a "$call") >/dev/null
    done
}

kill_node() {
    local stat pid
    pid=$(<"$dir/node.pid")
    stat=$(<"/proc/$pid/stat")
    [[ ${stat##*) } == T* ]] || sync_node
    kill -KILL "$pid"
    await_false node_alive
}

resume() {
    load
    node_alive && fail "the node in $dir runs already"
    [[ ! -v TASKWIRE_BROKER_CONF ]] || write_conf
    [[ ! -v TASKWIRE_BROKER_PLUGINS ]] || write_plugins
    boot || boot_failed
}

main() {
    local command=${1:-}
    case $command in
    free-port) free_port && return ;;
    start | stop | restart | sync | kill | resume | ctl | url | tls-url | api-url) ;;
    -h | --help) usage && return ;;
    *) usage >&2 && exit 64 ;;
    esac
    [[ ${2:-} ]] || { usage >&2 && exit 64; }
    [[ $command != start ]] || mkdir -p "$2"
    if [[ $command == stop && ! -f $2/broker.env ]]; then
        return
    fi
    dir=$(cd "$2" && pwd)
    shift 2
    case $command in
    start) start "$@" ;;
    stop) load && halt && halt_epmd ;;
    restart) load && halt && resume ;;
    sync) load && sync_node ;;
    kill) load && kill_node ;;
    resume) resume ;;
    ctl) load && find_runner && node_env && exec "${runner[@]}" "$bin/rabbitmqctl" "$@" ;;
    url) load && echo "amqp://guest:guest@$address:$amqp_port/" ;;
    api-url)
        load
        [[ $api_port ]] || fail "the broker in $dir was started without TASKWIRE_BROKER_API"
        echo "http://127.0.0.1:$api_port"
        ;;
    tls-url)
        load
        [[ $tls_port ]] || fail "the broker in $dir was started without TASKWIRE_BROKER_TLS"
        echo "amqps://guest:guest@127.0.0.1:$tls_port/?cacertfile=$tls_dir/ca.pem"
        ;;
    esac
}

main "$@"
