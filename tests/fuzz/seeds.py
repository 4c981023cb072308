#!/usr/bin/env python3
"""Writes first inputs for a fuzz target, out of the golden vectors: seeds.py TARGET DIRECTORY.

Each target's input begins with bytes that choose what is fuzzed; see the target's opening words.
"""
import gzip
import hashlib
import os
import struct
import sys

from mqtt_seeds import mqtt_seeds
from samples import broker_seeds, peer_seeds
from schema_seeds import SCHEMA_SEEDS
from store_seeds import stores_seeds
from takeover_seeds import takeover_seeds

GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'golden')
SEED_LIMIT_BYTES = 2000


def rows(name):
    with gzip.open(os.path.join(GOLDEN, name), 'rt', encoding='utf-8') as file:
        for line in file:
            yield line.rstrip('\n').split('\t')


def message_seeds():
    for name in ('messages-1.txt.gz', 'messages-2.txt.gz'):
        for row in rows(name):
            label = row[0].encode() + b'\0' + bytes([int(row[1])])
            yield label + bytes.fromhex(row[3])


def request_seeds():
    for row in rows('frames.txt.gz'):
        if row[0] == 'request':
            yield bytes.fromhex(row[4])[4:]
    for row in rows('traffic.txt.gz'):
        yield bytes.fromhex(row[4])


def batch_seeds():
    for row in rows('batches.txt.gz'):
        if row[0].startswith('v2'):
            yield bytes.fromhex(row[1])


def legacy_seeds():
    for row in rows('batches.txt.gz'):
        yield bytes.fromhex(row[1])


def unpack_seeds():
    for batch in batch_seeds():
        yield bytes([batch[22] & 7]) + batch[61:]


def storage_seeds():
    yield b'\0{"version": 1, "group": 7, "index": 5, "term": 1, "partitions": [{"topic_id": ' \
        b'"AQIDBAUGBwgJCgsMDQ4PEA", "partition": 0, "next_offset": 9, "log_start": 0}], "crc": 0}'
    yield b'\1' + bytes(range(1, 256)) * 5
    yield b'\3' + b'0\n2\n1 0\n4 17\n'
    yield b'\3' + bytes(9) + b'\1' + bytes(46)
    for batch in batch_seeds():
        for point in (b'\xff', b'\0', b'\3'):
            yield b'\2' + point + batch


def config_seeds():
    lines = ['listeners=A://[::1]:1,\\\r\n CONTROLLER://:2', 'advertised.listeners : A://h:1',
             'listener.security.protocol.map=A:PLAINTEXT', 'process.roles=controller',
             'controller.quorum.voters=1@h:2', 'broker.rack=\\ud83d\\ude00 ${env:A}', '# \xfc',
             'max.connections.per.ip.overrides=[::1]:5,h:0', 'log.dirs=a,b', 'cordoned.log.dirs=*',
             'inter.broker.listener.name=A', 'advertised.host.name=h', 'broker.id=1']
    for text in lines + ['\n'.join(lines)]:
        for encoding in ('utf-8-sig', 'latin-1', 'utf-16', 'utf-32-be'):
            yield text.encode(encoding)
    yield b'-Db="c d" -Da==file:///%41${b}${user.home} \'-De\''


def container_seeds():
    yield b'2 1 8:1 /v/volumes/' + b'0f' * 32 + b'/_data /a\\040b ro,x master:1 - tmpfs x rw\n'
    yield b'a:3:1, b:1:1:compact,c\nd::-1'
    yield (b'{"version":1,"cluster_id":"c","created_ms":5,"brokers":[{"id":1,"state":"member",'
           b'"generated_id":false,"relays":true,"sets_acl":false,"process":"p","endpoints":'
           b'["SSL://[::1]:9"]}],"requests":[{"id":"i","queued":true,"taken":false,'
           b'"request":"ADMAAAAAAAD//wABAQA=","response":""}]}')
    yield (b'--kafka-addr a://0.0.0.0:1|sasl,b://h --advertise-kafka-addr=a://k --user u:p -s r:1 '
           b'--advertise-rpc-addr r-2 --set redpanda.superusers=[a,b] --set redpanda.enable_sasl=true')


def cli_seeds():
    for text in ('2025-01-31T08:00:00.5+01:00', '-P1DT2H3M4.5S', 'a=1,b=[c,d=e]', '[::1]:9092',
                 'g,"a""b",1,2\r\nt,0,5', '--topic=a\n-part\n3\n--state\n--\nx',
                 '{"topics":[{"topic":"a"}]}',
                 '{"version":1,"partitions":[{"topic":"a","partition":0,"offset":1,'
                 '"replicas":[1,2],"log_dirs":["any","/a"]}]}'):
        yield text.encode()
    for prefix, number in ((b'x-original-', b'\0\0\0\1'), (b'dead-letter-', b'1')):
        fields = (prefix + b'topic', b't', prefix + b'partition', number, prefix + b'reason', b'r')
        yield b''.join(bytes([2 * len(field)]) + field for field in fields)


def security_seeds():
    yield b'RULE:^CN=(.*?),OU=(b)\\/?$/$1@$2/L, DEFAULT'
    yield br'RULE:(?iux)CN=(?<a>[\w&&[^\p{Digit}]]+)\Q,\E\b\k<a>?\u0041{0,2}.*/${a}$3/U'


def acls_seeds():
    yield from (b'10.0.0.0/8', b'0:0::1/127', b'[::1]:9092', 'a"\u2028\\\n'.encode())
    for frame in request_seeds():  # the key, the version, and the body behind the client id
        body = frame[10 + max(int.from_bytes(frame[8:10], 'big', signed=True), 0):]
        yield from (frame[1:2] + frame[3:4] + rest for rest in (body, body[1:]))


def login_seeds():
    yield b'a.PlainLoginModule required user_a="b\\101" /* c */ d=e;'
    yield b"KafkaServer { // x\n PlainLoginModule optional username='a'; };"
    yield b'a\0a\0b'
    for extension in (b'', b',tokenauth=true'):
        yield b'n,a=a=2C,n=a=2C,r=x' + extension + b'\xffc=biws,r=@,e=1,p=' + b'A' * 43 + b'='
    yield b'r=@x,s=c2FsdA==,i=409\xffv=AAAA'
    yield b'SCRAM-SHA-512=[name=a,salt=c2FsdA==,iterations=4096,saltedpassword="c2FsdA=="]'


def tokens_seeds():
    yield b'n,a=a=2Cb,\1auth=Bearer eyJhbGciOiJub25lIn0.eyJzdWIiOiJhLGIiLCJleHAiOjFlMTF9.\1a=b\1\1'
    yield b'{"sub":"a","exp":1e11,"nbf":1,"iat":2.5,"aud":["b"],"iss":"c"}'
    yield b'{"keys":[{"kty":"RSA","kid":"a","use":"sig","e":"AQAB","n":"%sw"}]}' % (b'_' * 341)
    yield b'{"keys":[{"kty":"EC","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",' \
        b'"y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},' \
        b'{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","x":"WGZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmY"}]}'
    yield b'RULE:[1:$1@$0](.*@R)s/(.)@.*/$1/g/L, RULE:[2:$2], DEFAULT'
    yield b'abab/host@R'


def search_seeds():
    value = b'{"a": {"b" : [0, 5, -0.5e1, "x\\n"], "c": "s\\/t", "\\u0064": true, "e": 5}}'
    for field, equals in ((b'a.b.1', b'5'), (b'a.c', b's/t'), (b'a.d', b'true'), (b'a.e', b'5')):
        yield b'\0'.join((field, equals, value))
    yield b'a\0(a.b.* > 1 or a."c" contains s) and a.d exists\0' + value
    yield b"a\0not (a.c in ('it''s', 5) or a.e not in [TRUE, 0x1F]) and a.d <> ''\0" + value
    yield from (b'n\0-5\0{"n":-5}', b'n\0 5\0{"n":5}', b'n\x000\0{"n":-0}')


def http_seeds():
    yield from (b'Basic YWxpY2U6cDp3', b' bearer\ta.b.c ', b'alice:secret')


def remote_seeds():
    segment = struct.pack('>qqqqQIii', 0, 10, 5, 5, 1, 100, 1, 1)
    yield b'\0' + (struct.pack('>qqiI', 0, 10, 1, 1) + segment) * 3
    yield b'\0' + struct.pack('>QIqqIIIhqqqq', 0, 1, 10, 5, 0, 100, 0, 0, 1, 2, 3, 4)
    yield b'\1' + struct.pack('>BBBqq', 70, 1, 1, 0, 0) + segment
    yield b'\2<Error><Code>NoSuchKey</Code></Error>'
    yield b'\2sv=2021-12-02&sig=YQ%3D%3D'
    yield b'\2[default]\naws_access_key_id = a\naws_session_token=b'
    yield b'\2' + b'20260101T000000.000Z-1.json'
    yield b'\2' + b'%020d.%010d.%016x.log' % (1, 2, 3)


def proxy_seeds():
    for line in (b'TCP4 192.0.2.1 192.0.2.2 1 65535', b'TCP6 2001:db8::1 ::1 1 2', b'UNKNOWN x'):
        yield b'PROXY ' + line + b'\r\nrest'
    for fixed in (b'\x21\x11\0\x0c', b'\x21\x21\0\x28', b'\x20\0\0\0'):
        yield b'\r\n\r\n\0\r\nQUIT\n' + fixed + bytes(range(48))


def stacks_seeds():
    yield (b'lowercaseOutputName: true\nincludeObjectNames: ["kafka.*:type=*,*"]\n'
           b'excludeObjectNameAttributes: {"a:b=c": [Count]}\nhttpServer: {ssl: {}}\nrules:\n'
           b'- {pattern: "topic=(.+)><>(?<a>C.*):", name: "x_${a}_total", labels: {t: $1},\n'
           b'   type: COUNTER, help: h, valueFactor: 2}\n'
           b'- {pattern: "state: (.+)", name: s_$1, value: 1}\n- {attrNameSnakeCase: true}\n')
    yield b'%p %k:%v{json}\0' b'1 k:{}'
    yield b'%t\\x21%%%o{ascii}%v{base64}%h{%k=%v{hex}%}}\\n\0\2k\2v'


def delay_seeds():
    def sized(data):  # a zig-zag varint of one byte
        return bytes([2 * len(data)]) + data

    for key in (b'ottla-deliver-at', b'ottla-delay-ms'):
        record = sized(b'\0\0\0\1\1\2' + sized(key) + sized(b'1700000000000'))
        yield from (b'\0' + record, b'\3' + record * 2)
    yield b'\0' + sized(b'\0\0\0' + sized(b'\2\2\2') + sized(b'\2\2\0\2x') + b'\0')
    runs = (1, 2, 0, 3, 0, 4, 5, 6, 7, 1, 9, 2, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0)
    yield bytes(2 * number for number in (0, 9, 2, 2, *runs))


def provision_seeds():
    yield (b'x-a: &a {config: {cleanup.policy: [compact], segment.ms: 8.64e+07, retention.ms: 3d}}\n'
           b'topics:\n- {name: a, partitions: 2, replicationFactor: 1, records: r, <<: [*a]}\n---\n'
           b'\0{"key": "k", "value": 1}\r\n\n{"key_base64": "AA=="}')
    yield (b'users:\n- name: u\n  passwordFile: p\n  mechanisms: SCRAM-SHA-512\n  acls:\n'
           b'  - {resource: group, name: g, pattern: prefixed, operations: [Read], host: h}\n'
           b'  - {resource: cluster, operations: All, permission: deny}\n\0secret\n')
    yield (b'schemas:\n- {subject: a, file: f, references: [{name: n, subject: b}]}\n'
           b'- {subject: b, file: f, type: AVRO, compatibility: FULL}\n'
           b'- {subject: b, schema: x, references: [{name: m, subject: b, version: 1}]}\n\0"int"')
    yield b'groups:\n- {name: g, config: {ottla.share.order: key}}\n- {name: g}\n'
    yield b'{"api":"Produce","topic":"a","partition":0,"error":"REQUEST_TIMED_OUT","count":-1}'
    yield b'{"api":"Heartbeat","node":1,"group":"g","delay_ms":5,"disconnect":"after"}'


def main():
    makers = {'http': http_seeds, 'search': search_seeds, 'delay': delay_seeds,
              'legacy': legacy_seeds, 'mirror': batch_seeds, 'mqtt': mqtt_seeds,
              'remote': remote_seeds, 'provision': provision_seeds,
              'message': message_seeds, 'request': request_seeds, 'batch': batch_seeds,
              'stacks': stacks_seeds, 'proxy': proxy_seeds,
              'unpack': unpack_seeds, 'storage': storage_seeds, 'config': config_seeds,
              'container': container_seeds, 'cli': cli_seeds, 'security': security_seeds,
              'stores': stores_seeds, 'takeover': takeover_seeds,
              'share': batch_seeds, 'broker': broker_seeds, 'peer': peer_seeds,
              **SCHEMA_SEEDS,
              'login': login_seeds, 'tokens': tokens_seeds, 'acls': acls_seeds}
    os.makedirs(sys.argv[2], exist_ok=True)
    for seed in makers[sys.argv[1]]():
        if len(seed) <= SEED_LIMIT_BYTES:
            name = hashlib.sha1(seed).hexdigest()
            with open(os.path.join(sys.argv[2], name), 'wb') as file:
                file.write(seed)


main()
