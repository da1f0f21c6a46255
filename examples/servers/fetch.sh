#!/bin/sh
# Unpack the named servers into a cache folder, and print the folder to put on PATH:
#
#     PATH=$(examples/servers/fetch.sh etcd redis):$PATH
#
# This installs nothing and starts no service. It needs micromamba, and apt for the packages of
# Debian 12; another distribution has other versions. ZooKeeper also needs `java` on PATH.
set -eu
folder=${XDG_CACHE_HOME:-$HOME/.cache}/splitbrain-servers
examples=$(cd "$(dirname "$0")" && pwd)
names="etcd redis serf memcached mosquitto zookeeper postgresql nats"

# Set the packages of a server, and the executables among their files.
describe() {
  conda="" debian="" programs=""
  case $1 in
    etcd) conda=etcd=3.4.16 debian=etcd-server programs=usr/bin/etcd ;;
    redis) conda=redis-server=8.8.0 programs="conda/bin/redis-server conda/bin/redis-cli" ;;
    serf) debian=serf programs=usr/bin/serf ;;
    memcached) debian="memcached libevent-2.1-7 libsasl2-2" programs=usr/bin/memcached ;;
    mosquitto) debian="mosquitto libdlt2 libwrap0 libnsl2" programs=usr/sbin/mosquitto ;;
    zookeeper)
      debian="libzookeeper-java libcommons-cli-java libcommons-io-java libdropwizard-metrics-java"
      debian="$debian libslf4j-java libsnappy-java libnetty-java"
      ;;
    postgresql)
      conda=postgresql=17
      programs="conda/bin/postgres conda/bin/initdb conda/bin/pg_basebackup conda/bin/psql"
      ;;
    nats) debian=nats-server programs=usr/sbin/nats-server ;;
    *) echo "fetch.sh: unknown server $1; expected some of: $names" >&2 && exit 2 ;;
  esac
}

write_script() {
  rm -f "$folder/bin/$1" # it may be a link
  printf '#!/bin/sh\n%s "$@"\n' "$2" >"$folder/bin/$1"
  chmod +x "$folder/bin/$1"
}

write_zookeeper_script() {
  java=$(command -v java) || { echo "fetch.sh: install default-jre-headless first" && exit 1; }
  path=""
  for jar in zookeeper zookeeper-jute slf4j-api slf4j-simple metrics-core snappy-java commons-io \
    commons-cli netty-handler netty-common netty-buffer netty-transport netty-codec \
    netty-resolver netty-transport-native-epoll netty-transport-native-unix-common; do
    path=$path:$PWD/usr/share/java/$jar.jar
  done
  write_script zookeeper \
    "exec '$java' -cp '${path#:}' org.apache.zookeeper.server.quorum.QuorumPeerMain"
}

fetch() {
  rm -rf "${folder:?}/$1" && mkdir -p "$folder/bin" "$folder/$1" && cd "$folder/$1"
  [ -z "$conda" ] || micromamba create -y -q -p "$PWD/conda" -c conda-forge $conda
  if [ -n "$debian" ]; then
    apt-get download -qq $debian || { apt-get update -qq && apt-get download -qq $debian; }
    for package in *.deb; do
      dpkg -x "$package" . && rm "$package"
    done
  fi
  for program in $programs; do
    if [ -d usr/lib/x86_64-linux-gnu ]; then
      write_script "${program##*/}" \
        "LD_LIBRARY_PATH='$PWD/usr/lib/x86_64-linux-gnu' exec '$PWD/$program'"
    else
      ln -sf "../$1/$program" "$folder/bin"
    fi
  done
  case $1 in
    etcd) ln -sf ../etcd/conda/bin/etcd "$folder/bin/etcd-3.4.16" ;;
    postgresql) cp "$examples/postgresql/postgres-standby" "$folder/bin" ;;
    zookeeper) write_zookeeper_script ;;
  esac
  echo "$conda $debian" >packages
}

[ $# -gt 0 ] || set -- $names
for name; do
  describe "$name"
  [ "$(cat "$folder/$name/packages" 2>/dev/null)" = "$conda $debian" ] || fetch "$name" >&2
done
echo "$folder/bin"
