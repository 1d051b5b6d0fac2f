package llmusage

import "bytes"

// MaxCount is the largest value of one count. A larger number is read as this one, so that sums cannot overflow.
const MaxCount = 1 << 40

// ExpectedOutput is the estimate for an output that cannot be seen. It is the length of a long answer in a chat.
const ExpectedOutput = 1000

// object is the role of a JSON object or array in a response.
type object uint8

const (
	otherObject object = iota
	eventObject        // the whole response, or one event of a stream
	// responseObject has a usage. It is "response" of OpenAI, "interaction" of Gemini, "x_groq", "meta" of Cohere, or a
	// choice of Moonshot.
	responseObject
	messageObject // "message" in the first event of Anthropic's stream
	usageObject
	earlyUsageObject // the usage in a messageObject, which is sent before the output exists
	turnObject       // "turn" in an event of OpenAI's agents
	turnUsageObject  // the usage of a turn, which includes subagents, unlike the usage of its event
	choicesArray
	iterationsArray // the iterations in a usage of Anthropic
	iterationObject
	detailsObject // the details of the input in a usage of OpenAI
	timingsObject // the timings of llama.cpp
)

// deepestObject is the depth of the deepest object that has counts.
const deepestObject = 5

// key is a known key of an object.
type key uint8

const (
	otherKey key = iota
	usageKey
	responseKey
	messageKey
	turnKey
	choicesKey
	iterationsKey
	detailsKey
	timingsKey
	backgroundKey
	modelKey
	stepModelKey // the model of an iteration
	breakdownKey // has parts of counts that are read elsewhere
	errorKey
	typeKey
	textKey  // holds output, in any object
	deltaKey // holds output in the responses of OpenAI, whose other events repeat that output

	// The keys from here on have counts.
	wholeInput
	uncachedInput
	cacheReadInput
	cacheWriteInput
	toolInput
	output
	thoughts
	total
	unreadCount  // an unknown count of tokens in a usage
	countedInput // the result of an operation that only counts tokens
	geminiTotal  // the only count when a cache is created
	cachedPart   // is included in the other counts of the input, unlike cacheReadInput
	writtenPart  // is included in the other counts of the input, unlike cacheWriteInput

	// The keys from here on are those of llama.cpp, which has them once for each prompt of a request.
	evaluatedInput
	predictedOutput
	timedInput // without timedCachedInput
	timedCachedInput
	timedOutput
	keys
)

const longestKey = len("cache_creation_input_tokens")

func (k key) isCount() bool { return k >= wholeInput }

// hasOutput reports whether a string that is the value of k was written by the model. Ollama's text is "response".
func (k key) hasOutput() bool { return k == textKey || k == deltaKey || k == responseKey }

// key returns the meaning of a key in o.
func (o object) key(name []byte) key {
	switch string(name) {
	case "content", "text", "thinking", "reasoning", "reasoning_content", "refusal", "arguments", "partial_json":
		return textKey
	case "delta":
		return deltaKey
	}
	switch o {
	case eventObject:
		return eventKey(name)
	case responseObject, messageObject:
		switch string(name) {
		case "usage", "billed_units":
			return usageKey
		case "background":
			return backgroundKey
		case "model":
			return modelKey
		case "error":
			return errorKey
		}
	case detailsObject:
		switch string(name) {
		case "cached_tokens":
			return cachedPart
		case "cache_write_tokens":
			return writtenPart
		}
	case timingsObject:
		switch string(name) {
		case "prompt_n":
			return timedInput
		case "cache_n":
			return timedCachedInput
		case "predicted_n":
			return timedOutput
		}
	case turnObject:
		if string(name) == "usage" {
			return usageKey
		}
	case iterationObject:
		if string(name) == "model" {
			return stepModelKey
		}
		return countKey(name)
	case usageObject, earlyUsageObject, turnUsageObject:
		return countKey(name)
	case otherObject, choicesArray, iterationsArray:
	}
	return otherKey
}

func eventKey(name []byte) key {
	switch string(name) {
	case "usage", "usageMetadata":
		return usageKey
	case "response", "interaction", "x_groq", "meta":
		return responseKey
	case "background":
		return backgroundKey
	case "choices":
		return choicesKey
	case "message":
		return messageKey
	case "turn":
		return turnKey
	case "prompt_eval_count":
		return wholeInput
	case "eval_count":
		return output
	case "input_tokens", "totalTokens":
		return countedInput
	case "tokens_evaluated":
		return evaluatedInput
	case "tokens_predicted":
		return predictedOutput
	case "timings":
		return timingsKey
	case "model", "modelVersion":
		return modelKey
	case "error":
		return errorKey
	case "type", "object":
		return typeKey
	}
	return otherKey
}

func countKey(name []byte) key {
	switch string(name) {
	case "prompt_tokens", "promptTokenCount", "total_input_tokens":
		return wholeInput
	case "input_tokens":
		return uncachedInput
	case "cache_read_input_tokens":
		return cacheReadInput
	case "cache_creation_input_tokens":
		return cacheWriteInput
	case "toolUsePromptTokenCount", "total_tool_use_tokens":
		return toolInput
	case "completion_tokens", "output_tokens", "candidatesTokenCount", "total_output_tokens":
		return output
	case "thoughtsTokenCount", "total_thought_tokens":
		return thoughts
	case "total_tokens":
		return total
	case "totalTokenCount":
		return geminiTotal
	case "cachedContentTokenCount", "total_cached_tokens", "prompt_cache_hit_tokens", "cached_tokens":
		return cachedPart
	case "prompt_tokens_details", "input_tokens_details":
		return detailsKey
	case "iterations":
		return iterationsKey
	}
	return otherKey
}

// unknownUsageKey returns the meaning of a key that is at any depth of a usage, and belongs to no known format.
func unknownUsageKey(name []byte) key {
	hasSuffix := func(suffix string) bool { return bytes.HasSuffix(name, []byte(suffix)) }
	switch {
	case hasSuffix("tokens"), hasSuffix("TokenCount"):
		return unreadCount
	case hasSuffix("details"), hasSuffix("Details"), string(name) == "cache_creation":
		return breakdownKey
	}
	return otherKey
}

// child returns the role of the object that is the value of k in o, or an element of o.
func (o object) child(k key) object {
	switch {
	case o == iterationsArray:
		return iterationObject
	case k == usageKey && o == messageObject:
		return earlyUsageObject
	case k == usageKey && o == turnObject:
		return turnUsageObject
	case k == turnKey:
		return turnObject
	case k == usageKey:
		return usageObject
	case k == responseKey, o == choicesArray:
		return responseObject
	case k == messageKey:
		return messageObject
	case k == detailsKey:
		return detailsObject
	case k == timingsKey:
		return timingsObject
	}
	return otherObject
}

// array returns the role of the array that is the value of k.
func (k key) array() object {
	switch k {
	case choicesKey:
		return choicesArray
	case iterationsKey:
		return iterationsArray
	default:
		return otherObject
	}
}
