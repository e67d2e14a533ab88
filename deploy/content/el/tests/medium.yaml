{iso: made-up, facts: {repositories: AppStream BaseOS}}
