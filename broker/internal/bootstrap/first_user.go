package bootstrap

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// passwordIterations is the SCRAM iteration count of the credentials that a node creates.
const passwordIterations = 8192

// Users creates SCRAM users through the active controller. All fields are required.
type Users struct {
	Settings *config.Broker
	Entropy  clock.Entropy
	Events   event.Sink
	// Forward sends a request to the active controller.
	Forward func(kmsg.Request) (kmsg.Response, error)
	// Synced waits until the broker has applied the committed metadata.
	Synced func()
}

// CreateFirst creates the first user of a cluster that has no users, so that an operator can
// authenticate and create more. Service users are ignored, because their passwords are never
// revealed. If any user exists or was removed, CreateFirst neither creates the user nor changes its
// password, unless the operator has requested a reset.
func (us *Users) CreateFirst(img *metaimage.Image) error {
	first := us.Settings.FirstUser
	if first == nil {
		return nil
	}
	others := hadUsers(img)
	for c := range img.Scrams() {
		others = others || !us.isServiceUser(c.Name)
	}
	switch {
	case us.Settings.ResetFirstUser:
		us.Events.Emit(FirstUserReset{first.User})
	case img.HasPassword(first.User):
		return nil
	case others:
		us.Events.Emit(FirstUserNotMade{first.User})
		return nil
	}
	if err := us.setPassword(*first); err != nil {
		return fmt.Errorf("first user %s: %w", first.User, err)
	}
	return nil
}

// hadUsers reports whether a user was removed from the cluster.
func hadUsers(img *metaimage.Image) bool { return img.Entry(extension.EntryUserRemoved) != nil }

// InitialUser is a SCRAM credential that kafka-storage format has prepared for a new cluster.
type InitialUser struct {
	Name string
	// Mechanism is 1 for SCRAM-SHA-256 and 2 for SCRAM-SHA-512.
	Mechanism            int8
	Iterations           int32
	Salt, SaltedPassword []byte
}

// CreateInitial creates the given users in a cluster that has no users other than service
// users and the first user. A node that is formatted again therefore cannot restore an old password.
func (us *Users) CreateInitial(img *metaimage.Image, users []InitialUser) error {
	if len(users) == 0 {
		return nil
	}
	first, others := us.Settings.FirstUser, hadUsers(img)
	for c := range img.Scrams() {
		others = others || !us.isServiceUser(c.Name) && (first == nil || c.Name != first.User)
	}
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, u := range users {
		switch {
		case img.Scram(u.Name, u.Mechanism) != nil:
		case others:
			us.Events.Emit(FirstUserNotMade{u.Name})
		default:
			req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				Name: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations, Salt: u.Salt, SaltedPassword: u.SaltedPassword,
			})
		}
	}
	if len(req.Upsertions) == 0 {
		return nil
	}
	if err := us.alterCredentials(req); err != nil {
		return fmt.Errorf("create the users of kafka-storage format --add-scram: %w", err)
	}
	return nil
}

// setPassword creates a user or changes its password.
func (us *Users) setPassword(of config.Credentials) error {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for number, mechanism := range []string{1: sasl.ScramSHA256, 2: sasl.ScramSHA512} {
		if mechanism == "" {
			continue
		}
		salt := make([]byte, 24)
		us.Entropy.Read(salt)
		salted, err := sasl.Salted(mechanism, of.Password, salt, passwordIterations)
		if err != nil {
			return err
		}
		up := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		up.Name, up.Mechanism, up.Iterations, up.Salt, up.SaltedPassword = of.User, int8(number), passwordIterations, salt, salted
		req.Upsertions = append(req.Upsertions, up)
	}
	return us.alterCredentials(req)
}

// alterCredentials sends a request to the controller. On a broker, it waits until the change applies.
func (us *Users) alterCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest) error {
	resp, err := us.Forward(req)
	if err != nil {
		return err
	}
	for _, r := range resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		if code := kafka.ErrorCode(r.ErrorCode); code != kafka.ErrNone {
			return code
		}
	}
	if us.Settings.IsBroker {
		us.Synced()
	}
	return nil
}
