package streamstest

import "github.com/moldau/moldau/streams/internal/engine"

// track passes the progress of all tasks to each open task, as the instances of an application do. It
// reports whether a task has received a new watermark.
func (d *Driver) track() (promised bool) {
	positions := map[string][]engine.Position{}
	for _, s := range d.plan.Tracked() {
		for n := range d.cluster.counts[s.Topic] {
			p := d.position(s.Topic, n)
			p.End = d.cluster.end(s.Topic, n)
			positions[s.Topic] = append(positions[s.Topic], p)
		}
	}
	if len(positions) == 0 {
		return false
	}
	progress := d.tracker.Step(d.wall, positions)
	for _, w := range d.workers {
		if w.task != nil && w.task.Follow(progress) {
			promised = true
		}
	}
	return promised
}

// position returns the committed progress in a partition. Without faults, all work counts as
// committed.
func (d *Driver) position(topic string, n int32) engine.Position {
	for _, w := range d.workers {
		if _, reads := w.fed[topic]; reads && w.partition == n && d.rng == nil && w.task != nil {
			return w.task.Position(topic)
		}
	}
	return d.cluster.offsets[partition{topic, n}].Position()
}
