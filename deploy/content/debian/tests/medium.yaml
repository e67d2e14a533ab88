{mirror: "http://mirror.example.org/debian", facts: {form: netboot}}
