//go:build moldau_sim

package yield

// Started, if not nil, is called at the start of every job. It may block the goroutine if the job is
// pausable. It returns a function for the end of the job, or nil.
var Started func(kind Kind, topic [16]byte, partition int32, pausable bool) (end func())

// Job is a background job in progress.
type Job struct{ end func() }

// Begin passes a job to Started.
func Begin(kind Kind, topic [16]byte, partition int32) Job {
	if Started == nil {
		return Job{}
	}
	return Job{Started(kind, topic, partition, true)}
}

// End reports the end of the job.
func (j Job) End() {
	if j.end != nil {
		j.end()
	}
}

// Ended reports a whole job.
func Ended(kind Kind, topic [16]byte, partition int32) {
	if Started != nil {
		Job{Started(kind, topic, partition, false)}.End()
	}
}
