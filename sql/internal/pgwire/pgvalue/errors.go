package pgvalue

import "fmt"

// The SQLSTATE codes of expressions and queries.
const (
	CodeUnsupported = "0A000"
	CodeCardinality = "21000"
	CodeRange       = "22003"
	CodeTimeFormat  = "22007"
	CodeTimeRange   = "22008"
	CodeDivision    = "22012"
	CodeArgument    = "22023"
	CodePattern     = "2201B"
	CodeText        = "22P02"
	CodeSyntax      = "42601"
	CodeAmbiguous   = "42702"
	CodeNoColumn    = "42703"
	CodeNoType      = "42704"
	CodeDuplicate   = "42712"
	CodeGrouping    = "42803"
	CodeMismatch    = "42804"
	CodeCast        = "42846"
	CodeNoFunction  = "42883"
	CodeNoTable     = "42P01"
	CodeNoParameter = "42P02"
	CodeReference   = "42P10"
	CodeWindow      = "42P20"
	CodeLimit       = "54000"
	CodeDepth       = "54001"
)

// Error is an error with its SQLSTATE.
type Error struct {
	Code, Message, Hint string
	// Offset is 1 plus the byte offset of the cause in the statement, or 0 if that is unknown.
	Offset int
}

func (e *Error) Error() string {
	return e.Message
}

// failure carries an error to Catch.
type failure struct{ error }

// Failf stops the current operation with an Error.
func Failf(code, format string, args ...any) {
	Check(&Error{Code: code, Message: fmt.Sprintf(format, args...)})
}

// Check stops the current operation if err is not nil.
func Check(err error) {
	if err != nil {
		panic(failure{err})
	}
}

// Catch stores the error of Failf or Check. It must be deferred.
func Catch(err *error) {
	switch p := recover().(type) {
	case nil:
	case failure:
		*err = p.error
	default:
		panic(p)
	}
}

// Try calls f, and returns the error with which it stops.
func Try(f func()) (err error) {
	defer Catch(&err)
	f()
	return nil
}
