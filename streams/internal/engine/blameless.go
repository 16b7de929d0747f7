package engine

import "errors"

// Temporary and Fatal mark errors for which the record is not to blame. The handler of failures
// never sees them: the task returns the Failure, and must be opened again from its last commit.
type (
	Temporary struct{ Err error }
	Fatal     struct{ Err error }
)

func (e Temporary) Error() string { return e.Err.Error() }
func (e Temporary) Unwrap() error { return e.Err }
func (e Fatal) Error() string     { return e.Err.Error() }
func (e Fatal) Unwrap() error     { return e.Err }

// IsTemporary tells whether trying again may help.
func IsTemporary(err error) bool { return errors.As(err, &Temporary{}) && !errors.As(err, &Fatal{}) }

// Blameless tells whether an error has one of the two marks.
func Blameless(err error) bool { return errors.As(err, &Temporary{}) || errors.As(err, &Fatal{}) }

// try runs f as attempt does, and repeats it after a temporary failure as often as the plan allows.
func (t *Task) try(f func()) (*Failure, error) {
	for at, left := t.At, t.plan.Retries; ; left-- {
		failure, err := t.attempt(f)
		if failure == nil || left == 0 || !IsTemporary(failure.Err) {
			return failure, err
		}
		t.At = at
	}
}
