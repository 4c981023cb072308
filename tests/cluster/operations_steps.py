"""The shell scripts around the manual's commands, for test_operations.py.

STEPS has a script for each section that has sh blocks. The script does what the section describes
in words, such as writing properties, starting nodes and waiting. BLOCK_N stands for the section's
Nth block, whose localhost:9092 becomes the cluster that `use` has chosen.
"""

FUNCTIONS = r"""
use() { export B=$1 OTTLA_BOOTSTRAP_SERVER=$1; }
start() { mkdir -p $1; ottla server $PWD/$1.properties >>$1/ottla.log 2>&1 & }
stop() {
  P=$(pgrep -f "server $PWD/$1.properties")
  kill -${2:-TERM} $P
  tail --pid=$P -s 0.1 -f /dev/null
}
await() { until "$@"; do sleep 0.2; done; }
prints() { "${@:2}" | grep -e "$1"; }
quorum() { ottla kafka-metadata-quorum --bootstrap-server $B "$@"; }
registered() { await prints "^$1" ottla kafka-cluster list-endpoints --bootstrap-server $B; }
in_sync() { await ottla cluster status; }
property() { sed -n "s/^$1=//p" $2; }
add_voter() { registered ${1#*/}; quorum --command-config $1.properties add-controller; }
# dynamic FOLDER CLIENT_PORT_PREFIX CONTROLLER_PORT_PREFIX: the properties of three nodes.
dynamic() {
  mkdir -p $1
  for n in 1 2 3; do
    cat >$1/$n.properties <<END
node.id=$n
process.roles=broker,controller
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:${3}1,127.0.0.1:${3}2,127.0.0.1:${3}3
listeners=PLAINTEXT://127.0.0.1:$2$n,CONTROLLER://127.0.0.1:$3$n
advertised.listeners=PLAINTEXT://127.0.0.1:$2$n,CONTROLLER://127.0.0.1:$3$n
log.dirs=$PWD/$1/$n
default.replication.factor=3
min.insync.replicas=2
END
  done
  use 127.0.0.1:${2}1,127.0.0.1:${2}2,127.0.0.1:${2}3
}
STATIC=127.0.0.1:9092,127.0.0.1:9094,127.0.0.1:9096
use $STATIC
"""

STEPS = {
    "Start a cluster": FUNCTIONS + "BLOCK_1 in_sync",
    "Check the cluster's health": r"""
BLOCK_1
kafka-metadata-quorum.sh --bootstrap-server $B describe --status
kafka-metadata-quorum.sh --bootstrap-server $B describe --replication
kafka-cluster.sh list-endpoints --bootstrap-server $B
kafka-topics.sh --bootstrap-server $B --describe
kafka-topics.sh --bootstrap-server $B --describe --under-replicated-partitions
kafka-topics.sh --bootstrap-server $B --describe --unavailable-partitions
kafka-log-dirs.sh --bootstrap-server $B --describe
kafka-reassign-partitions.sh --bootstrap-server $B --list
""",
    "Change settings": r"""
BLOCK_1
kafka-configs.sh --bootstrap-server $B --entity-type brokers --describe
kafka-configs.sh --bootstrap-server $B --topic orders --describe --all
kafka-configs.sh --bootstrap-server $B --broker 3 --alter --delete-config log.retention.bytes
""",
    "Add a broker": r"""
sed -e 's/^node.id=.*/node.id=4/' -e 's|/data/1$|/data/4|' \
  -e 's|^listeners=.*|listeners=PLAINTEXT://127.0.0.1:9098|' data/1.properties >data/4.properties
echo process.roles=broker >>data/4.properties
start data/4
registered 4
BLOCK_1
in_sync
""",
    "Reassign partitions by hand": r"""
BLOCK_1
in_sync
kafka-leader-election.sh --bootstrap-server $B --election-type preferred --all-topic-partitions
""",
    "Remove or decommission a broker": r"""
BLOCK_1
await prints '"partitions":\[\]' \
  ottla kafka-log-dirs --bootstrap-server $B --describe --broker-list 4
stop data/4
BLOCK_2
""",
    "Replace a dead broker": r"""
stop data/3 KILL
rm -r data/3
start data/3
await BLOCK_1
""",
    "Rolling restart and upgrade": r"""
L=$(quorum describe --status | sed -n 's/^LeaderId:[^0-9]*//p')
for n in $(seq 3 | grep -v $L) $L; do
  stop data/$n
  start data/$n
  await BLOCK_1
done
quorum describe --replication
""",
    "Run a dynamic quorum": r"""
dynamic voters 1920 1930
cd voters; BLOCK_1 cd ..
for n in 1 2 3; do start voters/$n; done
registered 2
cd voters; BLOCK_2 cd ..
add_voter voters/3
DIRECTORY=$(property directory.id voters/1/meta.properties)
BLOCK_3
add_voter voters/1

# One voter changes its address, and then all do.
stop voters/3
sed -i '/listeners=/s/19303/19309/' voters/3.properties
start voters/3
await prints 19309 quorum describe --status
for n in 1 2 3; do stop voters/$n; done
sed -i 's/19301/19305/g; s/19302/19306/g; s/1930[39]/19307/g' voters/[123].properties
for n in 1 2 3; do start voters/$n; done
for port in 19305 19306 19307; do await prints $port quorum describe --status; done

# A voter loses its disk.
stop voters/2 KILL
rm -r voters/2
cd voters; BLOCK_4 cd ..
start voters/2
DIRECTORY=$(property directory.id voters/2/meta.properties)
await prints "$DIRECTORY.*Follower" quorum describe --replication
in_sync

# A new node replaces a voter.
stop voters/3 KILL
sed -e 's/^node.id=.*/node.id=4/' -e 's|/voters/3$|/voters/4|' \
  -e '/listeners=/s/19203/19204/; /listeners=/s/19307/19308/' \
  voters/3.properties >voters/4.properties
ottla format --cluster-id $ID --no-initial-controllers voters/4.properties
start voters/4
add_voter voters/4
DIRECTORY=$(quorum describe --replication | awk '$1 == 3 {print $2}')
quorum remove-controller --controller-id 3 --controller-directory-id $DIRECTORY
ottla cluster drain 3
ottla kafka-cluster unregister --bootstrap-server $B --id 3
""",
    "Convert a static quorum": r"""
use $STATIC
for n in 1 2 3; do
  stop data/$n
  sed -i '/^controller.quorum.voters=/{s/voters/bootstrap.servers/; s/[0-9]*@//g}' \
    data/$n.properties
  start data/$n
  in_sync
done
await prints 'kraft.version.*FinalizedVersionLevel: 1' BLOCK_1
""",
    "From one broker to a cluster": r"""
mkdir one
printf 'listeners=PLAINTEXT://127.0.0.1:19401\nlog.dirs=%s\n' $PWD/one/1 >one/1.properties
start one/1
use 127.0.0.1:19401
in_sync
ottla topic create parcels -p 3
ottla group seek carriers --topic parcels --to first
stop one/1
dynamic one 1940 1950
ID=$(property cluster.id one/1/meta.properties)
cd one; BLOCK_1 cd ..
for n in 1 2 3; do start one/$n; done
for n in 2 3; do add_voter one/$n; done
BLOCK_2
""",
    "When most disks are lost": r"""
for n in 1 2 3; do stop one/$n KILL; done
rm -r one/2 one/3
if ottla recover --cluster-id $ID one/1.properties; then exit 1; fi
cd one; BLOCK_1 cd ..
start one/1
cd one; BLOCK_2 cd ..
for n in 2 3; do start one/$n; done
for n in 2 3; do await grep "ready after" one/$n/ottla.log; done
BLOCK_3
in_sync
""",
}


def script(heading, blocks):
    text = STEPS[heading]
    assert text.count("BLOCK_") == len(blocks), f"{heading}: every block must run once"
    for number, block in enumerate(blocks, 1):
        text = text.replace(f"BLOCK_{number}", block.replace("localhost:9092", "$B"))
    return text
