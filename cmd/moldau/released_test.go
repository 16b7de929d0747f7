package main

import (
	"io"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Scripts for version 0.1.0 still work: all of its commands, flags and Moldau-specific
// properties are accepted.
func TestFirstReleaseScripts(t *testing.T) {
	for _, line := range []string{
		"start --config f --set a=b --data d --listen l --advertise a --http h --node-id 1 --roles broker --controller-listen c --voters v --join j --hints",
		"topic list -i --internal", "topic describe t", "topic delete t --if-exists", "topic elect t --unclean --force",
		"topic create t -p 1 --partitions 1 -r 1 --replicas 1 -c a=b --config a=b --if-not-exists",
		"topic alter t -p 1 --partitions 1 -c a=b --config a=b -d a --delete a --append a=b --subtract a=b",
		"produce t -k : --key-separator : -H a=b --header a=b -z lz4 --compression lz4 --acks all -p 1 --partition 1 -Z n --null n",
		"consume t -o end --offset end -n 1 --num 1 -p 1 --partition 1 -g g --group g -f f --output f -e --exit-at-end --read-committed",
		"group list", "group describe g", "config describe topic t -a --all",
		"config alter broker 1 -c a=b --config a=b -d a --delete a --append a=b --subtract a=b",
		"cluster status", "cluster nodes", "cluster quorum", "cluster quorum add 1", "cluster quorum remove 1", "cluster quorum replace 1",
		"dump f --skip-records --decoder auto", "version -b b --brokers b --format json --timeout 1s",
	} {
		root := rootCommand(clikit.New(nil, io.Discard, io.Discard, func(string) string { return "" }))
		command, rest, err := root.Find(split(line))
		if err == nil {
			err = command.ParseFlags(rest)
		}
		if err == nil {
			err = command.ValidateArgs(command.Flags().Args())
		}
		if err != nil || !command.Runnable() {
			t.Errorf("%s: %v", line, err)
		}
	}
	for name, value := range map[string]string{
		"moldau.broker.disconnect.grace.ms": "100", "moldau.clock.difference.max.ms": "600000", "moldau.disk.stall.ms": "1000", "moldau.durability": "os",
		"moldau.http.listen": "127.0.0.1:9644", "moldau.log.format": "json", "moldau.log.level": "DEBUG", "moldau.pyroscope.url": "http://localhost:4040",
		"moldau.raft.heartbeat.ms": "250", "moldau.raft.lease.ms": "250", "moldau.request.memory.bytes": "117440512", "moldau.shards": "2",
	} {
		if _, report, err := config.Load([]config.Property{{Name: name, Value: value}}); err != nil || len(report.Warnings) > 0 {
			t.Errorf("%s=%s: %v, %v", name, value, err, report)
		}
	}
}
