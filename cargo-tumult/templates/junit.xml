<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="tumult" tests="{{ tests }}" failures="{{ failed }}" errors="{{ missing.len() }}">
{% for suite in suites -%}
<testsuite name="{{ suite.package }}" tests="{{ suite.cases.len() }}" failures="{{ suite.failed }}" errors="0">
{% for case in suite.cases -%}
<testcase classname="{{ suite.package }}" name="{{ case.name }}" time="{{ case.seconds }}">
{%- for (f, text) in case.failures %}
<failure type="{{ f.since.as_str() }}" message="{{ f.signature }}">{{ text }}</failure>
{%- endfor %}
{%- if let Some(why) = case.skipped %}
<skipped message="{{ why }}"/>
{%- endif %}
{%- if !case.problems.is_empty() %}
<system-err>{{ case.problems }}</system-err>
{%- endif %}
</testcase>
{% endfor -%}
</testsuite>
{% endfor -%}
{% if !missing.is_empty() -%}
<testsuite name="missing results" tests="{{ missing.len() }}" failures="0" errors="{{ missing.len() }}">
{% for what in missing -%}
<testcase classname="missing results" name="{{ what }}" time="0.000">
<error type="missing" message="{{ what }}">{{ what }}</error>
</testcase>
{% endfor -%}
</testsuite>
{% endif -%}
</testsuites>
