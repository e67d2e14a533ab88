{#- Refuses the job if there are `faults`. This is a template of its own, because Muster accepts a job despite a `throw`
    that follows an `if` about something that the job may still set. #}
{%- if faults %}{{ throw(message=faults | join(sep=". ")) }}{% endif -%}
