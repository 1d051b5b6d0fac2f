package engine_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

var (
	start   = time.Unix(1_800_000_000, 0)
	running = []engine.Listed{{Container: engine.Container{ID: "a", IsRunning: true, IsReady: true}, StopSignal: 15}}
)

func event(action string, attributes map[string]string) engine.Event {
	e := engine.Event{Type: "container", Action: action}
	e.Actor.ID = "a"
	e.Actor.Attributes = attributes
	return e
}

func TestAListingFromBeforeAnEventDoesNotUndoIt(t *testing.T) {
	var v engine.Inventory
	mark := v.Mark()
	v.Note(start, event("die", nil))
	v.Replace(start, mark, running)
	if v.Containers()[0].IsReady {
		t.Error("the container is ready after it has died")
	}
}

func TestAContainerThatTakesLongToStopIsNotReady(t *testing.T) {
	var v engine.Inventory
	v.Note(start, event("kill", map[string]string{"signal": "15"}))
	v.NoteGap()
	v.Replace(start.Add(time.Hour), v.Mark(), running)
	if v.Containers()[0].IsReady {
		t.Error("the container is ready an hour after its stop signal")
	}
}

func TestARemovedContainerIsRememberedForAMinute(t *testing.T) {
	var v engine.Inventory
	v.Replace(start, 0, running)
	v.Replace(start, 0, nil)
	v.Replace(start.Add(59*time.Second), 0, nil)
	if got := v.Containers(); len(got) != 1 || got[0].IsReady || got[0].IsRunning || !got[0].IsRemoved {
		t.Errorf("got %+v, want one removed container", got)
	}
	v.Replace(start.Add(time.Minute), 0, nil)
	if got := v.Containers(); len(got) != 0 {
		t.Errorf("got %+v after a minute, want no containers", got)
	}
}

func TestALateStartEventDoesNotTakeAListedContainerOut(t *testing.T) {
	var v engine.Inventory
	v.Replace(start, v.Mark(), running)
	v.Note(start, event("start", nil))
	if !v.Containers()[0].IsReady {
		t.Error("the container is not ready after its start event")
	}
}

func TestARestartedContainerWaitsForTheNextListing(t *testing.T) {
	var v engine.Inventory
	v.Note(start, event("kill", map[string]string{"signal": "15"}))
	v.Replace(start, v.Mark(), running)
	v.Note(start, event("start", nil))
	if v.Containers()[0].IsReady {
		t.Error("the container is ready with the listing from before its restart")
	}
	v.Replace(start, v.Mark(), running)
	if !v.Containers()[0].IsReady {
		t.Error("the container is not ready after the next listing")
	}
}
