package shard

import "github.com/moldau/moldau/broker/partition/replica"

// watcher is a fetch that waits for a partition to grow.
type watcher struct {
	wait *FetchWait
	use  uint64 // the generation of wait to which the watcher belongs
	ask  replica.Fetch
	seen int64

	standing standing
}

// watchers holds the watchers of a replica, indexed by their FetchWait. Thousands of fetches may
// watch one partition, and each adds and removes a watcher. The zero value is empty.
type watchers struct {
	list []watcher
	at   map[*FetchWait]int // the index in list
}

// put adds a watcher or replaces the watcher with the same wait.
func (ws *watchers) put(w watcher) {
	if i, known := ws.at[w.wait]; known {
		ws.list[i] = w
		return
	}
	if ws.at == nil {
		ws.at = make(map[*FetchWait]int)
	}
	ws.at[w.wait] = len(ws.list)
	ws.list = append(ws.list, w)
}

// drop removes the watcher of wait, if any, and moves the last watcher into its slot.
func (ws *watchers) drop(wait *FetchWait) {
	i, known := ws.at[wait]
	if !known {
		return
	}
	last := len(ws.list) - 1
	ws.list[i] = ws.list[last]
	ws.at[ws.list[i].wait] = i
	delete(ws.at, wait)
	ws.list[last] = watcher{}
	ws.list = ws.list[:last]
}
