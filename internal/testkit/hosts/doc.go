// Package hosts gives a test several hosts on one network, and injects faults into their traffic and their disks.
//
// Run starts the test again in a second process, which has its own network, mount and PID namespaces. That process
// holds the bridge between the hosts, so ordinary clients and commands reach them. It cannot reach anything else.
// The machine's own namespaces never change, and concurrent tests can use the same addresses and ports. When either
// process exits, the kernel kills all processes of the test and releases their interfaces, rules and mounts.
//
// A Host is a pair of network and mount namespaces with one address. The hosts share the machine's files. Package node
// starts nodes and services on them. A host can also have a Disk, which can be slow or full, and can lose power.
//
// The tests need Linux, util-linux, iproute2 and nftables, and either root or user namespaces. Disks need root, and
// delays need /dev/net/tun.
package hosts
