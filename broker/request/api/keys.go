package api

import (
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// Encryption manages the cluster's keys for clients. Moldau's command "moldau keys" uses it.
type Encryption interface {
	// Describe returns the value with a name, or nil if the name is unknown.
	Describe(name string) any
	// Change starts an operation. Its error may wrap an error code.
	Change(operation, topic string, validateOnly bool) error
}

// describeKeys returns the requested descriptions of the encryption resource.
func (h *Handler) describeKeys(names []string) ([]config.Description, kafka.ErrorCode, string) {
	if h.cfg.Encryption == nil {
		return nil, kafka.ErrInvalidRequest, "encryption is not supported"
	}
	if names == nil {
		names = []string{encryption.DescribeStatus}
	}
	var list []config.Description
	for _, name := range dedupe(names, func(name *string) string { return *name }) {
		if value := h.cfg.Encryption.Describe(name); value != nil {
			text, _ := json.Marshal(value) // the values are plain structs
			list = append(list, config.Description{Name: name, Value: string(text), ReadOnly: true, Type: config.String})
		}
	}
	return list, kafka.ErrNone, ""
}

// alterKeys starts the operation that an encryption resource names.
func (h *Handler) alterKeys(res *kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) (kafka.ErrorCode, string) {
	if h.cfg.Encryption == nil || len(res.Configs) != 1 || res.Configs[0].Op != kmsg.IncrementalAlterConfigOpSet || deref(res.Configs[0].Value) != "true" {
		return kafka.ErrInvalidRequest, "a resource of type " + strconv.Itoa(encryption.ResourceType) + " must set one operation to true"
	}
	h.cfg.Synced() // the client may just have created or deleted the topic
	if err := h.cfg.Encryption.Change(res.Configs[0].Name, res.ResourceName, validateOnly); err != nil {
		return codeOf(err, kafka.ErrUnknownServerError), err.Error()
	}
	return kafka.ErrNone, ""
}
