package api

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/client/job"
)

// listedJobsMax is the number of stored jobs that a list shows.
const listedJobsMax = 100

var errNoJob = httpError{http.StatusNotFound, job.ErrGone.Error()}

// jobView is a job as the pages show it.
type jobView struct {
	job.Record
	// Stored reports that the cluster stores the job, so that it can be continued.
	Stored bool `json:"stored"`
}

func viewOf(r job.Record, isStored bool) jobView {
	r.Rows, r.Digest, r.Ends = nil, 0, nil
	return jobView{r, isStored}
}

func (r *request) storedJob(key jobKey) (*job.Record, error) {
	stored, err := job.Load(r.Context(), r.client, key.Topic, key.owner, key.ID)
	if stored != nil && stored.State == job.Dismissed {
		return nil, nil
	}
	return stored, err
}

// findJob returns one of the caller's jobs. Another console may have continued a job that has ended here.
func (r *request) findJob(key jobKey) (jobView, error) {
	run := r.api.jobs.find(key)
	if run != nil && (run.isActive() || !run.isStored) {
		return run.view(), nil
	}
	stored, err := r.storedJob(key)
	switch {
	case run != nil && (err != nil || isOutdated(stored, run.record.Load())):
		return run.view(), nil
	case stored == nil:
		return jobView{}, cmp.Or[error](err, errNoJob)
	}
	return viewOf(*stored, true), nil
}

// isOutdated reports whether a run that has ended here knows more than the cluster, because it could not store its
// result.
func isOutdated(stored, local *job.Record) bool {
	if stored == nil {
		return local.State != job.Done
	}
	return stored.State == job.Interrupted && stored.Sent == local.Sent
}

func (r *request) addressedJob() jobKey { return r.jobKey(r.PathValue("topic"), r.PathValue("job")) }

func showJob(r *request) (any, error) { return r.findJob(r.addressedJob()) }

// listJobs returns the caller's jobs, newest first. If some cannot be read, it also returns the cause.
func listJobs(r *request) (any, error) {
	own := r.jobKey("", "")
	keys, problem := job.List(r.Context(), r.client, own.owner)
	omitted := max(len(keys)-listedJobsMax, 0)
	keys = keys[:len(keys)-omitted]
	for _, run := range r.api.jobs.all() {
		if run.key.cluster == own.cluster && run.key.owner == own.owner && !slices.Contains(keys, run.key.Key) {
			keys = append(keys, run.key.Key)
		}
	}
	jobs := []jobView{}
	for _, key := range keys {
		view, err := r.findJob(r.jobKey(key.Topic, key.ID))
		if err == nil {
			jobs = append(jobs, view)
		} else if status(err) != http.StatusNotFound {
			problem = cmp.Or(problem, err)
		}
	}
	slices.SortStableFunc(jobs, func(a, b jobView) int { return cmp.Compare(b.Started, a.Started) })
	return map[string]any{"jobs": jobs, "omitted": omitted, "problem": errorText(OrOutage(r.Context(), problem))}, nil
}

// stopJob stops a job after its current step, in whichever console it runs.
func stopJob(r *request) (any, error) {
	key := r.addressedJob()
	run := r.api.jobs.find(key)
	if run != nil && run.isActive() {
		run.stop(job.ErrStopped)
		return nil, nil
	}
	view, err := r.findJob(key)
	if err != nil || !view.State.IsActive() {
		return nil, err
	}
	return nil, job.Stop(r.Context(), r.client, &view.Record)
}

func dismissJob(r *request) (any, error) {
	key := r.addressedJob()
	view, err := r.findJob(key)
	if err != nil {
		return nil, err
	}
	if view.State.IsActive() {
		return nil, httpError{http.StatusConflict, "the job is running: stop it first"}
	}
	stored, err := r.storedJob(key)
	if stored != nil {
		err = job.Dismiss(r.Context(), r.client, r.api.Clock, key.Topic, key.owner, key.ID)
	}
	if err != nil && view.Stored {
		return nil, err
	}
	r.api.jobs.remove(key)
	return nil, nil
}
