package status

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestTheHealthOfAnyUpstreamFitsAnAnswer(t *testing.T) {
	for _, count := range []int{0, 1, 6, 60, 6000} {
		for _, sick := range []int{0, 1, 2} { // none, each, every second
			u := api.Upstream{Name: strings.Repeat("n", 100)}
			for i := range count {
				e := api.Endpoint{URL: fmt.Sprintf("http://%s-%d.example.com:8080", strings.Repeat("h", 40), i), State: "closed", Healthy: true}
				if sick > 0 && i%sick == 0 {
					e.Healthy, e.State, e.Since, e.Reason = false, "open", time.Now(), strings.Repeat("connect_failure ", 50)
				}
				u.Endpoints = append(u.Endpoints, e)
			}
			data := queryAnswer(summaryOf(u))
			var got struct {
				Error     string
				Total     int
				Healthy   int
				Endpoints []struct{ URL, State string }
				LeftOut   int `json:"left_out"`
			}
			if err := json.Unmarshal(data, &got); err != nil || got.Error != "" || len(data) > maxQueryAnswer {
				t.Fatalf("%d endpoints: %v, %d bytes: %s", count, err, len(data), data)
			}
			if got.Total > 0 && got.Healthy+len(got.Endpoints)+got.LeftOut != count {
				t.Errorf("%d endpoints, told are %+v", count, got)
			}
			if count > 0 && sick > 0 && len(got.Endpoints) == 0 {
				t.Errorf("%d endpoints, and none that is out is told: %s", count, data)
			}
		}
	}
}
