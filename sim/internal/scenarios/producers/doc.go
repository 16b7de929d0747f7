// Package producers defines the scenarios of idempotent and transactional producers.
package producers
