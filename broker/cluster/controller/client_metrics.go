package controller

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/telemetry"
)

// checkSubscription returns an error if configs cannot be set on a client metrics subscription.
func (x *decisionBuilder) checkSubscription(name string) *apiError {
	if name == "" {
		return apiErrorf(kafka.ErrInvalidRequest, "The name of a client metrics subscription must not be empty.")
	}
	return nil
}

// editedSubscription returns the value of a subscription's config after a SET, APPEND or SUBTRACT.
func editedSubscription(e configEdit, current *string) (*string, *apiError) {
	value := *e.value
	if rejected := checkValueSize(value); rejected != nil {
		return nil, rejected
	}
	switch appends := e.op == kmsg.IncrementalAlterConfigOpAppend; {
	case e.op == kmsg.IncrementalAlterConfigOpSet:
	case e.name != telemetry.ConfigInterval && (appends || e.op == kmsg.IncrementalAlterConfigOpSubtract):
		var list []string
		if current != nil {
			list = telemetry.SplitList(*current)
		}
		value = strings.Join(editedList(list, telemetry.SplitList(value), appends), ",")
	default:
		return nil, apiErrorf(kafka.ErrInvalidConfig, "Config operation %d is not supported for %s.", e.op, e.name)
	}
	if code, reason := telemetry.Validate(e.name, value); code != kafka.ErrNone {
		return nil, &apiError{code, reason}
	}
	return &value, checkValueSize(value)
}

// editedList removes the operands from a list or, if appends is set, appends the missing ones.
func editedList(list, operands []string, appends bool) []string {
	if !appends {
		return slices.DeleteFunc(list, func(element string) bool { return slices.Contains(operands, element) })
	}
	for _, operand := range operands {
		if !slices.Contains(list, operand) {
			list = append(list, operand)
		}
	}
	return list
}
