package llmusage

import (
	"cmp"
	"slices"
)

// Usage is the number of tokens in a request and in its response.
type Usage struct {
	Input, Output      int64
	Cached, CacheWrite int64 // the parts of Input that were read from and written to the provider's cache
	Estimated          bool  // the response has not reported its final usage
}

// longestModel is how many bytes of a model's name are kept. It holds a resource name of Vertex AI or an ARN of Bedrock.
const longestModel = 160

// report is what a response has said so far.
type report struct {
	counts        [keys]int64 // the last value of each count, because streams repeat running totals
	events        int64
	reported      int64 // the number of the last event with a count outside an earlyUsageObject, or zero
	isEventStream bool  // a line has begun like a field of server-sent events

	textBytes, deltaBytes int64 // the length of the output in the strings of textKey and of deltaKey
	otherBytes            int64 // the length of all other strings, except in events that match the template

	iterations iterations
	unread     unreadCounts

	isNewUsage   bool // a usage has begun, and has had no count yet
	hasTurnUsage bool // the current event has had a turnUsageObject with a count

	model    [longestModel]byte // the first model that the response has named
	modelLen int

	isBackground bool
	hasError     bool
	hasLastEvent bool
}

// Model returns the model that the response names, or the empty string.
func (r *report) Model() string { return string(r.model[:r.modelLen]) }

// IsEventStream reports whether the response consists of server-sent events.
func (r *report) IsEventStream() bool { return r.isEventStream }

// IsBackground reports whether, according to the first event, the model keeps working after the response has ended.
func (r *report) IsBackground() bool { return r.isBackground }

// HasError reports whether the response has reported an error.
func (r *report) HasError() bool { return r.hasError }

// Steps returns the parts of the usage that other models have run than the model of the response.
func (r *report) Steps() []Step {
	return slices.DeleteFunc(slices.Clone(r.iterations.byModel), func(s Step) bool {
		return s.Model != "" && s.Model == string(r.model[:r.modelLen])
	})
}

// UnreadTokens returns the sum of the counts in the last usage whose meaning is unknown. Usage does not include them.
func (r *report) UnreadTokens() int64 {
	return r.unread.sumAbove(max(r.counts[total], r.counts[geminiTotal]))
}

// HasFinalUsage reports whether the response has said how much output it has had. isComplete is as for Usage.
func (r *report) HasFinalUsage(isComplete bool) bool {
	output := r.reportedUsage().Output
	// Clients may hang up as soon as they have the last event, before the body has ended. In Anthropic's stream,
	// one more event follows the usage.
	hasJustReported := output > 0 && r.events-r.reported <= 1
	lacksOutput := output == 0 && r.deltaBytes+r.textBytes > 0 && r.events > 1
	return r.reported > 0 && !lacksOutput && (isComplete || hasJustReported)
}

// Usage returns the usage so far. isComplete says that the whole body was scanned.
//
// If the input was not reported, it is estimatedInput. Without a final report, the output is estimated from the length
// of its text, but is at least one token for each event. A response that has an error instead of any usage or output
// has used nothing.
func (r *report) Usage(isComplete bool, estimatedInput int64) Usage {
	u := r.reportedUsage()
	outputBytes := cmp.Or(r.deltaBytes, r.textBytes)
	hasText := outputBytes > 0
	hasOnlyCounted := r.counts[countedInput] > 0 && r.events == 1
	hasOnlyFailed := r.hasError && !hasText
	if u == (Usage{}) && (hasOnlyCounted || hasOnlyFailed) {
		return u
	}
	if !r.HasFinalUsage(isComplete) {
		u.Output = max(u.Output, r.events, outputBytes/bytesPerToken)
		if r.isBackground {
			u.Output = max(u.Output, ExpectedOutput)
		}
		u.Estimated = true
	}
	if u.Input == 0 { // some servers report only the output
		u.Input = estimatedInput
		u.Estimated = true
	}
	return u
}

// PossibleOutput returns how many tokens the strings of a response without a usage could hold, whatever their keys.
// It returns zero for a stream with output under a known key, because the other strings are repeated in each event.
func (r *report) PossibleOutput() int64 {
	known := r.textBytes + r.deltaBytes
	if r.reported > 0 || (r.isEventStream && known > 0) {
		return 0
	}
	return (known + r.otherBytes) / bytesPerToken
}

// reportedUsage combines the counts of all formats.
func (r *report) reportedUsage() Usage {
	c := &r.counts
	u := Usage{Input: c[wholeInput] + c[toolInput], Output: c[output] + c[thoughts]}
	if c[wholeInput] == 0 { // a proxy that translates between the APIs may report both forms
		u.Input += c[uncachedInput] + c[cacheReadInput] + c[cacheWriteInput]
	}
	sum := c[total]
	if u != (Usage{}) || c[cachedPart] > 0 {
		sum = max(sum, c[geminiTotal])
	}
	if u.Input == 0 { // some APIs for embeddings report only the total
		u.Input = max(0, sum-u.Output)
	}
	u.Output = max(u.Output, sum-u.Input) // some providers count reasoning only in the total
	u.Cached = max(c[cacheReadInput], c[cachedPart])
	u.CacheWrite = max(c[cacheWriteInput], c[writtenPart])
	steps := &r.iterations.sum
	switch {
	case steps.Input > u.Input:
		u.Input = steps.Input
		u.Cached = steps.Cached
		u.CacheWrite = steps.CacheWrite
	case u == Usage{} && c[geminiTotal] > 0:
		u.Input = c[geminiTotal]
		u.CacheWrite = c[geminiTotal]
	case u == Usage{}:
		u.Input = max(c[evaluatedInput], c[timedInput]+c[timedCachedInput])
		u.Output = max(c[predictedOutput], c[timedOutput])
		u.Cached = c[timedCachedInput]
	}
	u.Output = max(u.Output, steps.Output)
	u.Cached = min(u.Cached, u.Input)
	u.CacheWrite = min(u.CacheWrite, u.Input-u.Cached)
	return u
}

// set records a count. It ignores zero, which servers send in place of a count that they do not know or do not repeat.
func (r *report) set(k key, count int64, in object) {
	if count == 0 {
		return
	}
	if r.isNewUsage {
		r.isNewUsage = false
		r.unread = r.unread[:0]
	}
	if in == turnUsageObject && !r.hasTurnUsage {
		r.hasTurnUsage = true
		r.counts = [keys]int64{}
	}
	switch {
	case k == unreadCount:
		r.unread.add(count)
		return
	case in == iterationObject:
		r.iterations.add(k, count)
		return
	}
	if k >= evaluatedInput && !r.isEventStream { // llama.cpp answers a list of prompts with an array of results
		count = min(r.counts[k]+count, MaxCount)
	}
	r.counts[k] = count
	// A part is no usage by itself, and may be the only count that has a known name.
	isPart := k == cachedPart || k == writtenPart
	if in != earlyUsageObject && !isPart && k != countedInput {
		r.reported = r.events
	}
}

// addOutput counts bytes of a string that is the value of k.
func (r *report) addOutput(k key, size int) {
	switch {
	case k == deltaKey:
		r.deltaBytes += int64(size)
	case k.hasOutput():
		r.textBytes += int64(size)
	default:
		r.otherBytes += int64(size)
	}
}

// setText records the string that is the value of k.
func (r *report) setText(k key, text []byte) {
	switch {
	case k == modelKey && r.modelLen == 0:
		r.modelLen = copy(r.model[:], text)
	case k == errorKey && len(text) > 0, k == typeKey && string(text) == "error":
		r.hasError = true
	case k == stepModelKey:
		r.iterations.current.Model = string(text)
	case k == typeKey:
		switch string(text) {
		case "message_stop", "response.completed", "response.incomplete", "response.failed":
			r.hasLastEvent = true
		}
	}
}
