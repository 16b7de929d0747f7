package truth

import (
	"testing"

	"github.com/moldau/moldau/sim/internal/records"
)

// savedLog returns a log with one batch from each of the epochs.
func savedLog(l *Ledger, epochs ...int32) SavedLog {
	log := SavedLog{End: int64(len(epochs))}
	for offset, epoch := range epochs {
		crc := l.partitions[0].batches[position{epoch, int64(offset) + 1}].crc
		raw, _ := new(records.Writer).Write(&records.Batch{BaseOffset: int64(offset), LeaderEpoch: epoch, Records: make([]records.Record, 1)})
		b, _, _ := records.Next(raw)
		b.CRC = crc
		log.Batches = append(log.Batches, b)
	}
	return log
}

// The first leader commits offset 0, and appends offset 1. The second leader replaces offset 1, and appends offset 2.
func TestRestorePoints(t *testing.T) {
	for name, c := range map[string]struct {
		epochs []int32
		stale  bool
		want   string
	}{
		"the first leader's log":  {epochs: []int32{0, 0}},
		"the second leader's log": {epochs: []int32{0, 1, 1}},
		"a stale log":             {stale: true},
		"both logs":               {epochs: []int32{0, 0, 1}, want: "wrong-restore-point"},
		"no committed record":     {want: "incomplete-restore-point"},
	} {
		t.Run(name, func(t *testing.T) {
			expectAnomaly(t, c.want, func(t *testing.T, leader, follower *node) {
				l := leader.ledger()
				l.cfg.NowMs = func() int64 { return 1 }
				l.ClockChanged(1)
				follower.append(t, 0)
				follower.sync()
				leader.commit()
				l.BackupStarted(2)
				leader.append(t, 0)
				follower.enter(1, true)
				follower.append(t, 1)
				follower.append(t, 1)
				log := savedLog(l, c.epochs...)
				log.Stale = c.stale
				l.CheckRestorePoint(&RestorePoint{TimeMs: 2, Logs: []SavedLog{log}})
			})
		})
	}
}
