package postgres

import "github.com/moldau/moldau/connect/sdk"

// LastSurvey returns a value that identifies the last survey of a task.
func LastSurvey(task sdk.SourceTask) any { return task.(*source).layout }
